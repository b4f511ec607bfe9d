package predict

import (
	"fmt"
	"math"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
)

const meetsKeys = "then it meets keys that exist"

// nearlyUsed is the share of its range from which a key gets a warning even without a history.
const nearlyUsed = 0.8

// ownKey finds when a key reaches the end of its range, or the first value ahead that a row already has.
func (b *bounds) ownKey(object string) error {
	last, known := b.recent(series.KeyLast.Of(object))
	ceiling, bounded := b.last(series.KeyMax.Of(object))
	if !known || !bounded {
		return nil
	}
	toward := 1.0
	if ceiling < last {
		toward = -1
	}
	taken, meets := b.recent(series.KeyTaken.Of(object))
	if meets = meets && toward*(taken-last) > 0; meets {
		ceiling = taken
	}
	l, err := b.key(object, last, ceiling, toward)
	if meets && !l.P10.IsZero() {
		l.Note = meetsKeys
	}
	if share := last / ceiling; !meets && share > nearlyUsed && share < 1 && l.P10.IsZero() && b.ahead == 0 {
		if l.Note == tooLittle { // nothing rules out that it ends today
			l.P10 = b.at
		}
		l.Note = fmt.Sprintf("more than %.0f %% of its range is used; %s", 100*nearlyUsed, l.Note)
	}
	b.found = append(b.found, l)
	return err
}

// key forecasts when an integer key reaches a ceiling, counting up or, with toward -1, down. Before the first
// measured value the key follows the table's history.
func (b *bounds) key(object string, last, ceiling, toward float64) (forecast.Limit, error) {
	id := series.KeyLast.Of(object)
	ask := limits.Ask{Kind: "sequence", Object: object, Unit: "ids"}
	used := forecast.Series{ID: id, Start: b.at, Step: day, Values: []float64{0}}
	if t := b.volumes.tableOf(object); t != nil {
		if b.volumes.named(t.relation) != nil { // the key of a partitioned table is listed as a sequence
			ask.Kind = "integer_key"
		}
		used = b.keyHistory(t, object, last)
	}
	stored := b.series[id]
	stored.Values = times(stored.Values, toward)
	for i := range stored.Values {
		stored.Values[i] -= toward * last
	}
	lifted := lift(used.Values, stored.Values)
	s := overlay(used, stored, lifted, b.at)
	ask.Max = toward*(ceiling-last) + lifted
	l, err := b.reach(ask, s, len(s.Values), lifted)
	l.Current, l.Max = last+toward*(l.Current-lifted), ceiling
	return l, err
}

// farMore is how many times as many values as rows show that the sequence was moved once, takes large steps, or that
// most rows are deleted.
const farMore = 10

// keysPerRow is the number of values of a key that each existing row took on average.
func (s samples) keysPerRow(t *table, object string, last float64) float64 {
	if first, ok := s.last(series.KeyFirst.Of(object)); ok && t.rows >= minRows {
		return max(1, (math.Abs(last-first)+1)/t.rows)
	}
	return 1
}

// keyHistory derives a key's history from its table's rows, with as many values for each row as existing rows took on
// average: how far it was behind its current value, as numbers up to 0. With far more values than rows it is that of
// the largest key by the rows' creation dates, if they are known.
func (s samples) keyHistory(t *table, object string, last float64) forecast.Series {
	perRow, out := s.keysPerRow(t, object, last), t.past()
	if perRow > farMore {
		perRow = 1
		for i := range t.columns {
			u := &t.columns[i]
			if u.kind == ofKey && u.object == object && len(u.Daily) > minDays && u.Max <= last { // it counts up
				out = s.useHistory(u, last)
			}
		}
	}
	out.ID, out.Unit = series.KeyLast.Of(object), "ids"
	out.Values = times(out.Values, perRow)
	now := lastKnown(out.Values)
	for i, v := range out.Values {
		out.Values[i] = min(0, v-now)
	}
	return out
}

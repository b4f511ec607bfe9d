package predict

import (
	"fmt"
	"math"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
)

const meetsKeys = "then it meets keys that exist"

// nearlyUsed is the fraction of its range from which a key gets a warning even without a history.
const nearlyUsed = 0.8

// ownKey forecasts when a key will reach the end of its range, or the next value that a row already uses.
func (b *bounds) ownKey(object string) error {
	last, known := b.samples.recent(series.KeyLast.Of(object))
	ceiling, bounded := b.samples.last(series.KeyMax.Of(object))
	if !known || !bounded {
		return nil
	}
	toward := 1.0
	if ceiling < last {
		toward = -1
	}
	taken, meets := b.samples.recent(series.KeyTaken.Of(object))
	if meets = meets && toward*(taken-last) > 0; meets {
		ceiling = taken
	}
	l, err := b.key(object, last, ceiling, toward)
	if meets && !l.P10.IsZero() {
		l.Note = meetsKeys
	}
	if share := last / ceiling; !meets && share > nearlyUsed && share < 1 && l.P10.IsZero() && b.ahead == 0 {
		if l.Note == tooLittle { // it could run out today
			l.P10 = b.samples.at
		}
		l.Note = fmt.Sprintf("more than %.0f %% of its range is used; %s", 100*nearlyUsed, l.Note)
	}
	b.found = append(b.found, l)
	return err
}

// key forecasts when an integer key will reach a ceiling, counting up or, if toward is -1, down. Before its first
// sample, the key's history is derived from the table's.
func (b *bounds) key(object string, last, ceiling, toward float64) (forecast.Limit, error) {
	id := series.KeyLast.Of(object)
	ask := limits.Resource{Kind: "sequence", Object: object, Unit: "ids"}
	used := forecast.Series{ID: id, Start: b.samples.at, Step: day, Values: []float64{0}}
	if t := b.volumes.tableOf(object); t != nil {
		if b.volumes.named(t.relation) != nil { // the key of a partitioned table is listed as a sequence
			ask.Kind = "integer_key"
		}
		used = b.samples.keyHistory(t, object, last)
	}
	stored := b.samples.series[id]
	stored.Values = scale(stored.Values, toward)
	for i := range stored.Values {
		stored.Values[i] -= toward * last
	}
	lifted := lift(used.Values, stored.Values)
	s := overlay(used, stored, lifted, b.samples.at)
	ask.Max = toward*(ceiling-last) + lifted
	l, err := b.reach(ask, s, len(s.Values), lifted)
	l.Current, l.Max = last+toward*(l.Current-lifted), ceiling
	return l, err
}

// maxKeysPerRow is the ratio of key values to rows above which the sequence must have been moved, take large steps, or have
// most of its rows deleted.
const maxKeysPerRow = 10

// keysPerRow returns the average number of key values consumed per existing row.
func (s samples) keysPerRow(t *table, object string, last float64) float64 {
	if first, ok := s.last(series.KeyFirst.Of(object)); ok && t.rows >= minRows {
		return max(1, (math.Abs(last-first)+1)/t.rows)
	}
	return 1
}

// keyHistory derives a key's history from its table's row counts and keysPerRow, as offsets (at most 0) from the
// current value. If keysPerRow exceeds maxKeysPerRow, it uses the largest key by creation date instead, if that is known.
func (s samples) keyHistory(t *table, object string, last float64) forecast.Series {
	perRow, out := s.keysPerRow(t, object, last), t.past()
	if perRow > maxKeysPerRow {
		perRow = 1
		for i := range t.columns {
			u := &t.columns[i]
			if u.kind == kindKey && u.object == object && len(u.Daily) > minDays && u.Max <= last { // an ascending key
				out = s.useHistory(u, last)
			}
		}
	}
	out.ID, out.Unit = series.KeyLast.Of(object), "ids"
	out.Values = scale(out.Values, perRow)
	now := lastKnown(out.Values)
	for i, v := range out.Values {
		out.Values[i] = min(0, v-now)
	}
	return out
}

package predict

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"foreshadow/agent/database/cache"
	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
	"foreshadow/sql/types"
)

// Notes for limits that need no model.
const (
	noteAtBound = "at its bound: more is refused"
	noNulls     = "from then on the column can be NOT NULL"
)

// Columns are read hourly. Their usage is stored from storeShare of the capacity, and reported from reportShare.
const (
	columnInterval = time.Hour
	storeShare     = 0.25
	reportShare    = 0.5
)

// columnUse is a column's usage of a capacity. Values rise toward bound, or fall toward it if falls is set.
type columnUse struct {
	forecast.ColumnUse
	object     string // schema.table.column
	kind, unit string // of the limit
	bound      float64
	falls      bool
}

// kindKey is the usage kind of a key. Keys have separate limits, so only the history is used.
const kindKey = "integer_key"

// capacities lists a column's limits: its type (unless it is a key), its check constraints, and the point at which no
// NULLs remain.
func (s samples) capacities(object string, c *change.Column) []columnUse {
	var out []columnUse
	add := func(kind, unit string, bound float64, falls bool) {
		request := forecast.ColumnRequest{Name: c.Name, Length: kind == "text_length", OnlyNulls: kind == "not_null"}
		out = append(out, columnUse{forecast.ColumnUse{ColumnRequest: request}, object, kind, unit, bound, falls})
	}

	precision, scale, limited := types.Precision(c.TypMod)
	switch _, key := s.recent(series.KeyLast.Of(object)); {
	case key:
		add(kindKey, "ids", math.Inf(1), false)
	case c.TypeOID == types.Int2:
		add("integer_range", "", math.MaxInt16, false)
	case c.TypeOID == types.Int4:
		add("integer_range", "", math.MaxInt32, false)
	case c.TypeOID == types.Numeric && limited:
		add("numeric_range", "", math.Pow10(precision-scale), false)
	}

	const headerSize = 4 // included in a type modifier
	if c.TypeOID == types.Varchar && c.TypMod > headerSize {
		add("text_length", "characters", float64(c.TypMod-headerSize+1), false) // the first length that does not fit
	}
	if v, ok := s.recent(series.KeyCheckLength.Of(object)); ok {
		add("text_length", "characters", v+1, false)
	}

	if v, ok := s.recent(series.KeyCheckUpper.Of(object)); ok {
		add("check_bound", "", v, false)
	}
	if v, ok := s.recent(series.KeyCheckLower.Of(object)); ok {
		add("check_bound", "", v, true)
	}
	add("not_null", "rows", 0, true)
	return out
}

// columnUses reads the usage of a table's columns, at most once an hour. A partition also has the keys of its ancestors.
func (r *reader) columnUses(ctx context.Context, in samples, rel change.Relation, ancestors []string) ([]columnUse, error) {
	m := r.cacheFor(rel)
	known, store := cache.Load[[]columnUse](r.uses, rel.OID, nil)
	if known != nil && in.at.Sub(m.usesAt) < columnInterval {
		return known, nil
	}

	var found []columnUse
	var requests []forecast.ColumnRequest
	for i := range rel.Columns {
		c := &rel.Columns[i]
		object := rel.Schema + "." + rel.Name + "." + c.Name
		uses := in.capacities(object, c)
		for _, ancestor := range ancestors {
			if key := in.capacities(ancestor+"."+c.Name, c)[0]; key.kind == kindKey { // its limit covers the column's range
				uses = append(slices.DeleteFunc(uses, func(u columnUse) bool { return u.kind == "integer_range" }), key)
			}
		}
		for _, u := range uses {
			found, requests = append(found, u), append(requests, u.ColumnRequest)
		}
	}

	same := func(a, b columnUse) bool { return a.object == b.object && a.kind == b.kind && a.bound == b.bound }
	if !m.due(m.usesAt, in.at, columnInterval) && slices.EqualFunc(found, known, same) {
		return known, nil
	}

	uses, err := r.rows.ColumnUses(ctx, rel.OID, requests, m.created)
	if err != nil {
		return nil, err
	}
	for i := range uses {
		found[i].ColumnUse = uses[i]
	}
	store(found)
	m.usesAt = in.at
	return found, nil
}

// value returns the usage and its bound, negated if necessary so that the usage rises toward the bound.
func (u *columnUse) value() (value, bound float64) {
	switch {
	case u.kind == "not_null":
		return -float64(u.Nulls), 0
	case u.falls:
		return -u.Min, -u.bound
	}
	return u.Max, u.bound
}

// share returns the used fraction of the capacity, or 1 if the capacity has no natural zero. It returns 0 for a value
// at its lower bound, which is normal, as for an amount that must not be negative.
func (u *columnUse) share() float64 {
	value, bound := u.value()
	switch {
	case !measured(value) || u.falls && value >= bound:
		return 0
	case u.falls || bound <= 0:
		return 1
	}
	return value / bound
}

// measure returns the measure under which the usage is stored.
func (u *columnUse) measure() series.Measure {
	switch {
	case u.kind == "not_null":
		return series.KeyColumnNulls
	case u.falls:
		return series.KeyColumnMin
	}
	return series.KeyColumnMax
}

// columnSamples returns the usage samples to store for later runs.
func (t *table) columnSamples(at time.Time) []forecast.Sample {
	var out []forecast.Sample
	for i := range t.columns {
		u := &t.columns[i]
		s := u.measure().Series(u.object)
		stored := slices.ContainsFunc(out, func(o forecast.Sample) bool { return o.Series.ID == s.ID })
		if stored || u.share() < storeShare {
			continue
		}
		value, _ := u.value()
		if u.falls {
			value = -value
		}
		out = append(out, forecast.Sample{Series: s, At: at, Value: value})
	}
	return out
}

// columns forecasts when the columns that are near their bounds will reach them.
func (b *bounds) columns(ctx context.Context) error {
	for i := range b.volumes.tables {
		for _, u := range b.volumes.tables[i].columns {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := b.column(&u); err != nil {
				return fmt.Errorf("%s: %w", u.object, err)
			}
		}
	}
	return nil
}

func (b *bounds) column(u *columnUse) (err error) {
	value, bound := u.value()
	s := b.samples.useHistory(u, value)
	falling := len(s.Values) >= minDays && slices.ContainsFunc(s.Values, func(v float64) bool { return v < value })
	if u.share() < reportShare || u.kind == "not_null" && !falling {
		return nil
	}
	l := forecast.Limit{Kind: u.kind, Object: u.object, Unit: u.unit, Note: noteAtBound}
	if value < bound {
		ask := limits.Resource{Kind: u.kind, Object: u.object, Unit: u.unit, Max: bound + lift(s.Values)}
		l, err = b.reach(ask, s, len(s.Values), value)
	}
	l.Current, l.Max = value, u.bound
	if u.falls {
		l.Current = -value
	}
	if u.kind == "not_null" && l.Note == "" {
		l.Note = noNulls
	}
	b.found = append(b.found, l)
	return err
}

// useHistory returns the daily history of a usage. It is derived from the rows' creation times if those cover enough
// days, and from stored samples otherwise.
func (s samples) useHistory(u *columnUse, value float64) forecast.Series {
	out := forecast.Series{ID: u.measure().Of(u.object)}
	if n := int(s.at.Truncate(day).Sub(u.Start) / day); len(u.Daily) > 0 && n >= minDays && !u.falls {
		out.Values = make([]float64, n)
		for i := range out.Values {
			out.Values[i] = u.Daily[min(i, len(u.Daily)-1)]
		}
		slope(out.Values)
	} else {
		stored, sign := s.series[out.ID], 1.0
		if u.falls {
			sign = -1
		}
		before := int(s.at.Truncate(day).Sub(stored.Start.Truncate(day)) / day)
		out.Values = scale(stored.Values[:min(len(stored.Values), max(0, before))], sign)
	}
	return until(s.at, out, append(out.Values, value))
}

// slope replaces the steps of a running maximum with lines between its new highs. New highs are rare, so a daily model
// would otherwise see no growth. Unless the next high is overdue, the last line is extended to the end, and all values
// are shifted to end at the current maximum.
func slope(values []float64) {
	line := func(from, to int, last float64) {
		first := values[from]
		for k := from; k <= to; k++ {
			values[k] = first + (last-first)*float64(k-from)/float64(to-from)
		}
	}

	before, from := -1, 0
	for i, v := range values {
		if !measured(values[from]) {
			from = i
		}
		if i == from || v == values[from] {
			continue
		}
		line(from, i, v)
		before, from = from, i
	}

	if end := len(values) - 1; before >= 0 && from < end && end-from <= from-before {
		unseen := (values[from] - values[before]) / float64(from-before) * float64(end-from)
		line(from, end, values[from]+unseen)
		for i := range values {
			values[i] -= unseen
		}
	}
}

package generate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/quote"
)

// timeRangeBounds holds the type of the bounds of each range of times.
var timeRangeBounds = map[string]string{"daterange": "date", "tsrange": "timestamp", "tstzrange": "timestamptz"}

func ranged(c *dataset.Column) bool {
	return slices.Contains([]string{"int4range", "int8range", "numrange", "daterange", "tsrange", "tstzrange"},
		c.BaseName)
}

// rangeOf returns the range or start time column of an exclusion constraint, which copies shift to avoid overlaps. It
// returns nil if there is none.
func (t *table) rangeOf(k *dataset.Key) *dataset.Column {
	var begin *dataset.Column
	for _, name := range k.Columns {
		c := t.Column(name)
		switch {
		case c == nil || c.Generated || t.reference(name) != nil:
		case ranged(c):
			return c
		case c.IsTime() && begin == nil:
			begin = c
		}
	}
	return begin
}

// span keeps ranges, or pairs of times, from overlapping. Each copy of a donor is shifted by a different multiple of
// length: the distance from the first donor to the end of all existing values, in days or in the range's unit.
type span struct {
	columns []*dataset.Column
	length  int64
}

func (p *planner) planExclusions(_ context.Context, t *table) error {
	for _, k := range t.Exclusions {
		t.planSpan(k, t.rangeOf(k))
	}
	return nil
}

// planSpan plans to shift a range, or all times in a key, past the existing values. The key's references are frozen.
func (t *table) planSpan(k *dataset.Key, c *dataset.Column) {
	s := &span{}
	for _, name := range k.Columns {
		if f := t.reference(name); f != nil {
			f.frozen = true
		} else if other := t.Column(name); other == c || (c.IsTime() && other.IsTime()) {
			s.columns = append(s.columns, other)
			t.spans[name] = s
		}
	}
}

func (p *planner) readSpans(ctx context.Context, t *table) error {
	for _, s := range t.spans {
		var bounds []string
		for _, c := range s.columns {
			values := []string{"t." + c.Ident()}
			if ranged(c) {
				values = []string{"lower(" + values[0] + ")", "upper(" + values[0] + ")"}
			}
			for _, v := range values {
				if c.IsTime() || timeRangeBounds[c.BaseName] != "" {
					v = fmt.Sprintf("CASE WHEN isfinite(%s) THEN extract(epoch FROM %s) / 86400 END", v, v)
				}
				bounds = append(bounds, v)
			}
		}
		query := quote.Fill(`SELECT coalesce(ceil(max(greatest({bounds})) - min(least({bounds}))
			FILTER (WHERE p.copies > 0)), 0)::bigint + 1 FROM {table} t LEFT JOIN {plan} p ON {is_donor}`, quote.Fields{
			"bounds":   strings.Join(bounds, ", "),
			"table":    t,
			"plan":     t.planName,
			"is_donor": isDonor("p"),
		})
		if err := p.db.Scan(ctx, query, &s.length); err != nil {
			return err
		}
	}
	return nil
}

func (s *span) value(t *table, c *dataset.Column) string {
	distance := fmt.Sprintf(`(d."fs$u" * %d + d."fs$period") * %d`, t.periods, s.length)
	if ranged(c) {
		return fmt.Sprintf("foreshadow_seed.shift(d.%s, %s)::%s", c, distance, c.TypeName)
	}
	return fmt.Sprintf("(d.%s + %s * interval '1 day')::%s", c, distance, c.TypeName)
}

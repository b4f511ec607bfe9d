package seed

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/types"
)

func ranged(c *column) bool {
	return slices.Contains([]string{"int4range", "int8range", "numrange", "daterange", "tsrange", "tstzrange"},
		c.baseName)
}

// rangeOf returns the range or start time column of an exclusion constraint, which copies shift to avoid overlaps. It
// returns nil if there is none.
func (t *table) rangeOf(k *key) *column {
	var begin *column
	for _, name := range k.columns {
		c := t.column(name)
		switch {
		case c == nil || c.generated || t.reference(name) != nil:
		case ranged(c):
			return c
		case timed(c) && begin == nil:
			begin = c
		}
	}
	return begin
}

// span keeps ranges, or pairs of times, from overlapping. Each copy of a donor is shifted by a different multiple of
// length: the distance from the first donor to the end of all existing values, in days or in the range's unit.
type span struct {
	columns []*column
	length  int64
}

func (p *planner) planExclusions(_ context.Context, t *table) error {
	for _, k := range t.exclusions {
		t.planSpan(k, t.rangeOf(k))
	}
	return nil
}

// planSpan plans to shift a range, or all times in a key, past the existing values. The key's references are frozen.
func (t *table) planSpan(k *key, c *column) {
	s := &span{}
	for _, name := range k.columns {
		if f := t.reference(name); f != nil {
			f.frozen = true
		} else if other := t.column(name); other == c || timed(c) && timed(other) {
			s.columns, t.spans[name] = append(s.columns, other), s
		}
	}
}

func (p *planner) readSpans(ctx context.Context, t *table) error {
	for _, s := range t.spans {
		var bounds []string
		for _, c := range s.columns {
			values := []string{"t." + c.ident()}
			if ranged(c) {
				values = []string{"lower(" + values[0] + ")", "upper(" + values[0] + ")"}
			}
			for _, v := range values {
				if timed(c) || slices.Contains([]string{"daterange", "tsrange", "tstzrange"}, c.baseName) {
					v = fmt.Sprintf("CASE WHEN isfinite(%s) THEN extract(epoch FROM %[1]s) / 86400 END", v)
				}
				bounds = append(bounds, v)
			}
		}
		if err := p.db.scan(ctx, &s.length, `SELECT coalesce(ceil(max(greatest(%[1]s)) - min(least(%[1]s))
			FILTER (WHERE p.copies > 0)), 0)::bigint + 1 FROM %[2]s t LEFT JOIN %[3]s p ON %[4]s`,
			strings.Join(bounds, ", "), t.from(), t.planName, isDonor("p")); err != nil {
			return err
		}
	}
	return nil
}

func (s *span) value(t *table, c *column) string {
	distance := fmt.Sprintf(`(d."fs$u" * %d + d."fs$period") * %d`, t.periods, s.length)
	if ranged(c) {
		return fmt.Sprintf("foreshadow_seed.shift(d.%s, %s)::%s", c.ident(), distance, c.typeName)
	}
	return fmt.Sprintf("(d.%s + %s * interval '1 day')::%s", c.ident(), distance, c.typeName)
}

// freshValueSQL holds, by type, SQL templates that derive a new value from the row number and the donor's value.
var freshValueSQL = map[string]string{
	"bytea":   "foreshadow_seed.renew(%[1]s::bytea, %[2]s, %[3]s)",
	"inet":    "(inet %[4]s + %[3]s)",
	"cidr":    "(inet %[4]s + %[3]s)::cidr",
	"macaddr": "('02' || lpad(to_hex(%[3]s), 10, '0'))::macaddr",
	"_int4":   "(%[1]s || (%[5]d + %[3]s)::integer)",
	"_int8":   "(%[1]s || (%[5]d + %[3]s)::bigint)",
	"_text":   "(%[1]s || (%[5]d + %[3]s)::text)",
	"_uuid":   "(%[1]s || md5(%[2]s || %[3]s)::uuid)",

	"timestamp":   "(timestamp %[4]s + %[3]s * interval '1 second')",
	"timestamptz": "(timestamptz %[4]s + %[3]s * interval '1 second')",
}

// last returns the value after which new ones start, if the type needs it.
func (p inspector) last(ctx context.Context, t *table, c *column) (last string, err error) {
	q := c.ident()
	switch {
	case c.baseName == "inet" || c.baseName == "cidr":
		err = p.db.scan(ctx, &last, "SELECT coalesce(host(broadcast(max(%s::inet))), '10.0.0.0') FROM %s", q, t.from())
	case c.base == types.Timestamp || c.base == types.TimestampTZ:
		err = p.db.scan(ctx, &last,
			"SELECT coalesce(max(%s) FILTER (WHERE isfinite(%[1]s)), now()::timestamp)::text FROM %[2]s", q, t.from())
	}
	return last, err
}

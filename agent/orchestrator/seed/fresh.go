package seed

import (
	"context"
	_ "embed" // what random texts look like
	"fmt"
	"math"
	"slices"

	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

//go:embed sql/tokens.sql
var tokensSQL string

// makeFresh plans new values for a column.
func (p *planner) makeFresh(ctx context.Context, t *table, c *column) error {
	f := &fresh{column: c, kind: literal(fmt.Sprintf("%d:%s.%s:", p.opts.RandomSeed, t.label(), c.name))}
	var err error
	switch c.base {
	case types.Int2, types.Int4, types.Int8, types.Numeric:
		f.base, err = p.numberBase(ctx, t, c)
	case types.Float8:
		err = p.db.scan(ctx, &f.base, "SELECT coalesce(ceil(max(%s)), 0)::bigint FROM %s", quote(c.name), t.from())
	case types.Date:
		err = p.db.scan(ctx, &f.date,
			"SELECT coalesce(max(%s) FILTER (WHERE isfinite(%[1]s)), current_date)::text FROM %[2]s",
			quote(c.name), t.from())
	case types.UUID:
	default:
		if err = p.db.scan(ctx, &f.base, "SELECT coalesce(max(foreshadow_seed.number_in(%s::text)), 0) FROM %s",
			quote(c.name), t.from()); err == nil {
			err = p.db.scan(ctx, &f.random, tokensSQL, quote(c.name), p.sample(t))
		}
		if err == nil && renewed[c.baseName] != "" {
			f.last, err = p.last(ctx, t, c)
		}
		if err == nil {
			err = p.readSteps(ctx, t, f)
		}
	}
	t.fresh[c.name] = f
	return err
}

// numeric reports whether new values can be made by adding an offset.
func numeric(c *column) bool {
	return slices.Contains([]uint32{types.Int2, types.Int4, types.Int8, types.Numeric, types.Date}, c.base)
}

func integer(c *column) bool {
	return slices.Contains([]uint32{types.Int2, types.Int4, types.Int8}, c.base)
}

func textual(c *column) bool {
	return slices.Contains([]uint32{types.Text, types.Varchar, types.BPChar}, c.base) ||
		slices.Contains([]string{"citext", "ltree", "name"}, c.baseName)
}

// freshable reports whether new distinct values can be made for a column.
func freshable(c *column) bool { return c != nil && !c.generated && preference(c) < 100 }

// preference ranks columns by how little a new value changes their meaning.
func preference(c *column) int {
	switch c.base {
	case types.Int8:
		return 1
	case types.Int4:
		return 2
	case types.Int2:
		return 3
	case types.UUID:
		return 4
	case types.Text, types.Varchar, types.BPChar:
		return 5
	case types.Numeric, types.Float8:
		return 7
	case types.Date:
		return 8
	}
	switch {
	case c.baseName == "citext" || c.baseName == "ltree" || c.baseName == "name":
		return 6
	case ranged(c) || renewed[c.baseName] != "":
		return 9
	}
	return 100
}

// highest is the largest value of a column's type.
func highest(c *column) int64 {
	switch c.base {
	case types.Int2:
		return math.MaxInt16
	case types.Int4:
		return math.MaxInt32
	case types.Numeric:
		if p, s, ok := types.Precision(c.typmod); ok && p-s < 18 {
			return int64(math.Pow10(p-s)) - 1
		}
	}
	return math.MaxInt64
}

// numberBase finds m consecutive free numbers: above all existing ones or, if the type ends before, in the first wide
// gap. Without one it fails with 22003: the primary's column will run out.
func (p *planner) numberBase(ctx context.Context, t *table, c *column) (int64, error) {
	var top int64
	if err := p.db.scan(ctx, &top, "SELECT least(coalesce(ceil(max(%s)), 0), 9223372036854775807)::bigint FROM %s",
		quote(c.name), t.from()); err != nil {
		return 0, err
	}
	top = max(top, 0)
	limit := highest(c)
	if t.m <= limit-top {
		return top, nil
	}
	var gap *int64
	err := p.db.scan(ctx, &gap, `SELECT min(k) FROM (SELECT k, lead(k, 1, %[3]d) OVER (ORDER BY k) - k - 1 AS room
		FROM (SELECT DISTINCT %[1]s::bigint AS k FROM %[2]s WHERE %[1]s > 0 UNION SELECT 0) s) g WHERE room >= %[4]d`,
		quote(c.name), t.from(), limit, t.m)
	if err != nil {
		return 0, err
	}
	if gap == nil {
		return 0, sqlerr.New(sqlerr.NumericOutOfRange, "projected keys of %s.%s are out of range for type %s",
			t.label(), c.name, c.typeName).
			WithDetail("%d more keys are needed after %d.", t.m, top).
			WithHint("Widen the column on the primary, or choose a nearer horizon. See foreshadow.limits_forecast.")
	}
	p.report.note(t, CheckKey, "%s runs out before the horizon (%d of %d used, %d more needed); "+
		"the new rows use free numbers from %d on", c.name, top, limit, t.m, *gap+1)
	return *gap, nil
}

// value is the SQL of the new value, from the donor's value v and the row's number j.
func (f *fresh) value(v, j string) string {
	var out string
	switch f.column.base {
	case types.Int2, types.Int4, types.Int8, types.Numeric, types.Float8:
		out = fmt.Sprintf("(%d + %s)", f.base, j)
	case types.Date:
		out = fmt.Sprintf("(%s::date + (%s)::integer)", literal(f.date), j)
	case types.UUID:
		out = fmt.Sprintf("md5(%s || %s)", f.kind, j)
	default:
		if form := renewed[f.column.baseName]; form != "" {
			out = fmt.Sprintf(form, v, f.kind, j, literal(f.last), f.base)
		} else if f.step > 0 {
			out = fmt.Sprintf("foreshadow_seed.sibling(%s::text, %d + %s, %d)", v, f.base, j, f.step)
		} else if f.random {
			out = fmt.Sprintf("foreshadow_seed.renew(%s::text, %s, %s)", v, f.kind, j)
		} else {
			out = fmt.Sprintf("foreshadow_seed.renumber(%s::text, %d + %s, %d)", v, f.base, j, f.room())
		}
	}
	out += "::" + f.column.typeName
	if f.blank {
		return fmt.Sprintf("CASE WHEN %s::text <> '' THEN %s ELSE %[1]s END", v, out)
	}
	if f.column.notNull {
		return out
	}
	return fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN %s END", v, out)
}

// room is the maximum length of a text column, 0 for unlimited.
func (f *fresh) room() int32 {
	if (f.column.base == types.Varchar || f.column.base == types.BPChar) && f.column.typmod > 4 {
		return f.column.typmod - 4
	}
	return 0
}

package seed

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

const inspectRows = 100_000

// sample returns a FROM item for a repeatable sample of a table, or for all rows of a small table.
func (o Options) sample(t *table) string {
	if t.n <= 2*inspectRows {
		return t.from() + " t"
	}
	return fmt.Sprintf("%s t TABLESAMPLE SYSTEM (%.3f) REPEATABLE (%d)", t.from(), 100*float64(inspectRows)/float64(t.n),
		o.RandomSeed)
}

// inspector infers from sampled rows what the schema does not declare (times, references and derived columns), and how
// new rows can get unique keys.
type inspector struct {
	db     *session
	opts   Options
	report *Report
}

// readTimes chooses the creation time column with the same rule as the forecasts. A time partition key takes
// precedence, because new rows need a partition. The fallback is the last-modified time.
func (p inspector) readTimes(ctx context.Context, t *table) error {
	var columns []forecast.TimeColumn
	loaded := p.opts.From
	if p.opts.Rewind {
		loaded = p.opts.LoadedAt
	}
	for _, c := range t.columns {
		if err := p.readTicks(ctx, t, c); err != nil {
			return err
		}
		if c.generated || !timed(c) && c.ticks == 0 {
			continue
		}
		f := forecast.TimeColumn{Name: c.name}
		err := p.db.row(ctx, `SELECT count(*), count(*) FILTER (WHERE %[1]s IS NULL), count(*) FILTER (WHERE %[1]s > %[2]s),
			count(DISTINCT %[1]s::date) FROM %[3]s`, c.timestamp("t."+c.ident()), timestamp(loaded.Add(c.skew())),
			p.opts.sample(t)).Scan(&f.Rows, &f.Nulls, &f.Future, &f.Days)
		if err != nil {
			return err
		}
		c.past = f.Future*1000 <= f.Rows-f.Nulls // tolerate a few wrong values
		c.lastModified = c.past && containsAny(c.name, "updat", "modif", "chang", "last", "seen", "touch", "sync")
		c.ahead = !c.past && f.Nulls == 0
		columns = append(columns, f)
	}

	if err := p.readTimeOrders(ctx, t, columns); err != nil {
		return err
	}
	name, _ := forecast.CreatedColumn(columns)
	if c := t.column(t.partitionColumn()); c != nil && timed(c) {
		name = c.name
	}
	if name == "" {
		i := slices.IndexFunc(columns, func(c forecast.TimeColumn) bool {
			return c.Nulls == 0 && c.Future == 0 && containsAny(c.Name, "updat", "modif", "chang")
		})
		if i >= 0 {
			name = columns[i].Name
		}
	}
	if f := t.inheritance(); f != nil && strings.HasSuffix(f.columns[0], "_ptr_id") {
		name = "" // the row of a Django subclass is created with its parent, whatever its dates say
	}
	t.time = t.column(name)
	for _, c := range t.columns { // a policy may also read a column through a function, which records no dependency
		c.pinned = p.opts.TimedPolicies && (c.inPolicy || c != t.time && !c.lastModified)
	}
	return nil
}

// readTimeOrders measures which times rise with the rows, if no name reveals the creation time.
func (p inspector) readTimeOrders(ctx context.Context, t *table, columns []forecast.TimeColumn) error {
	if _, found := forecast.CreatedColumn(columns); found || t.n < forecast.MinCreatedRows {
		return nil
	}
	key := "NULL::integer"
	if k := t.primaryKey(); k != nil && integer(k) {
		key = "t." + k.ident()
	}

	for i := range columns {
		c := &columns[i]
		row := p.db.row(ctx, sqlFile("time_order"), t.column(c.Name).at("t"), key, p.opts.sample(t))
		if err := row.Scan(&c.KeyOrder, &c.RowOrder); err != nil {
			return err
		}
	}
	return nil
}

// readTicks detects Unix timestamps with the same rule as the forecasts.
func (p inspector) readTicks(ctx context.Context, t *table, c *column) error {
	if !c.is(types.Int4, types.Int8, types.Numeric, types.Float8) ||
		t.reference(c.name) != nil || !forecast.NamesTime(c.name) {
		return nil
	}
	var low, high float64
	err := p.db.row(ctx,
		"SELECT coalesce(min(%[1]s), 0)::float8, coalesce(max(%[1]s), 0)::float8 FROM %[2]s WHERE %[1]s > 0",
		c.ident(), p.opts.sample(t)).Scan(&low, &high)
	if err == nil {
		c.ticks = forecast.Ticks(low, high)
	}
	return err
}

// timestamp returns SQL that converts a value of the column to a timestamp.
func (c *column) timestamp(v string) string {
	if c.ticks == 0 {
		return v
	}
	return fmt.Sprintf("to_timestamp(CASE WHEN %s > 0 THEN %[1]s::float8 / %d END)", v, c.ticks)
}

// isRealTime returns the SQL condition that a value of the column is not a placeholder, such as Go's zero time. The
// date 1970-01-01 may be a birthday.
func (c *column) isRealTime(v string) string {
	if c.ticks > 0 {
		return fmt.Sprintf("%s > 0 AND %[1]s <> 2147483647", v)
	}
	return fmt.Sprintf("%s BETWEEN '1901-01-01' AND '2999-01-01' AND (%t OR %[1]s <> 'epoch')", v, c.is(types.Date))
}

func containsAny(name string, words ...string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(strings.ToLower(name), w) })
}

func timed(c *column) bool { return c.is(types.Timestamp, types.TimestampTZ, types.Date) }

// now returns SQL for the current time of a table's rows, plus a margin for clock skew.
func (o Options) now(t *table) string {
	at := o.From
	if t.moved {
		at = o.To
	}
	return timestamp(at.Add(clockSkew))
}

const clockSkew = 5 * time.Minute

// skew returns how far a column's past times may appear to be in the future. A type without a time zone may hold local
// times.
func (c *column) skew() time.Duration {
	if c.base == types.Timestamp || c.base == types.Date {
		return 14 * time.Hour
	}
	return clockSkew
}

func timestamp(at time.Time) string {
	return "timestamptz " + quote.Literal(at.UTC().Format(timeFormat))
}

func interval(d time.Duration) string { return fmt.Sprintf("interval '%.0f seconds'", d.Seconds()) }

func (c *column) at(row string) string {
	return "(" + c.timestamp(row+"."+c.ident()) + ")::timestamptz"
}

func (c *column) fromTimestamp(at string) string {
	if c.ticks > 0 {
		at = fmt.Sprintf("extract(epoch FROM %s) * %d", at, c.ticks)
	}
	return "(" + at + ")::" + c.typeName
}

const timeFormat = "2006-01-02 15:04:05.999999-07"

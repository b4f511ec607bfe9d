package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/forecast"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// readTimes chooses the creation time column with the same rule as the forecasts. A time partition key takes
// precedence, because new rows need a partition. The fallbacks are the time in the primary key, and the last-modified time.
func (in Inspector) readTimes(ctx context.Context, t *dataset.Table) error {
	var columns []forecast.TimeColumn
	for _, c := range t.Columns {
		if err := ReadTicks(ctx, in.DB, t, c); err != nil {
			return err
		}
		if c.Generated || !c.HoldsTime() {
			continue
		}
		f, err := in.describeTime(ctx, t, c)
		if err != nil {
			return err
		}
		c.Past = f.Future*1000 <= f.Rows-f.Nulls // tolerate a few wrong values
		c.LastModified = c.Past && !f.Declared && c.NameContains("updat", "modif", "chang", "last", "seen", "touch", "sync")
		c.Ahead = !c.Past && f.Nulls == 0
		columns = append(columns, f)
	}

	if err := in.readTimeOrders(ctx, t, columns); err != nil {
		return err
	}
	name, _ := forecast.CreatedColumn(columns)
	if c := t.Column(t.PartitionColumn()); c != nil && c.IsTime() {
		name = c.Name
	}
	t.Time = t.Column(name)
	if err := in.readKeyClock(ctx, t); err != nil {
		return err
	}
	if k := t.PrimaryKey(); name == "" && k != nil && k.Form.Clock != nil {
		f, err := in.describeTime(ctx, t, k)
		if err != nil {
			return err
		}
		f.KeyOrder = 1
		name, _ = forecast.CreatedColumn([]forecast.TimeColumn{f})
	}
	if name == "" {
		i := slices.IndexFunc(columns, func(c forecast.TimeColumn) bool {
			return c.Nulls == 0 && c.Future == 0 && t.Column(c.Name).NameContains("updat", "modif", "chang")
		})
		if i >= 0 {
			name = columns[i].Name
		}
	}
	if f := t.Inheritance(); f != nil && strings.HasSuffix(f.Columns[0], "_ptr_id") {
		name = "" // the row of a Django subclass is created with its parent, whatever its dates say
	}

	t.Time = t.Column(name)
	for _, c := range t.Columns { // a policy may also read a column through a function, which records no dependency
		c.Pinned = in.Options.TimedPolicies && (c.InPolicy || (c != t.Time && !c.LastModified))
	}
	return nil
}

// describeTime counts a column's missing and future times, and its days.
func (in Inspector) describeTime(ctx context.Context, t *dataset.Table, c *dataset.Column) (forecast.TimeColumn, error) {
	f := forecast.TimeColumn{Name: c.Name, Declared: slices.Contains(in.Options.CreationTimes, t.Label()+"."+c.Name)}
	query := quote.Fill(`SELECT count(*), count(*) FILTER (WHERE {time} IS NULL), count(*) FILTER (WHERE {time} > {now}),
		count(DISTINCT {time}::date) FROM {sample}`, quote.Fields{
		"time":   c.Timestamp("t." + c.Ident()),
		"now":    dataset.Timestamp(in.Options.LoadedTime().Add(skew(c))),
		"sample": t.Sample(),
	})
	err := in.DB.Scan(ctx, query, &f.Rows, &f.Nulls, &f.Future, &f.Days)
	return f, err
}

// readTimeOrders measures which times rise with the rows, if no name reveals the creation time.
func (in Inspector) readTimeOrders(ctx context.Context, t *dataset.Table, columns []forecast.TimeColumn) error {
	if _, found := forecast.CreatedColumn(columns); found || t.Rows < forecast.MinCreatedRows {
		return nil
	}

	key := "NULL::integer"
	if k := t.PrimaryKey(); k != nil && k.IsInteger() {
		key = "t." + k.Ident()
	}

	for i := range columns {
		c := &columns[i]
		query := quote.Fill(sqlFile("time_order"), quote.Fields{
			"time":   t.Column(c.Name).At("t"),
			"key":    key,
			"sample": t.Sample(),
		})
		if err := in.DB.Scan(ctx, query, &c.KeyOrder, &c.RowOrder); err != nil {
			return err
		}
	}
	return nil
}

// ReadTicks detects Unix timestamps with the same rule as the forecasts.
func ReadTicks(ctx context.Context, db *dataset.Session, t *dataset.Table, c *dataset.Column) error {
	if !c.Is(types.Int4, types.Int8, types.Numeric, types.Float8) ||
		t.Reference(c.Name) != nil || !forecast.NamesTime(c.Name) {
		return nil
	}
	var low, high float64
	query := fmt.Sprintf("SELECT coalesce(min(%s), 0)::float8, coalesce(max(%s), 0)::float8 FROM %s WHERE %s > 0", c, c,
		t.Sample(), c)
	if err := db.Scan(ctx, query, &low, &high); err != nil {
		return err
	}
	c.Ticks = forecast.Ticks(low, high)
	return nil
}

// ClockSkew is how far the clocks of applications may be ahead.
const ClockSkew = 5 * time.Minute

// skew returns how far a column's past times may appear to be in the future. A type without a time zone may hold local
// times.
func skew(c *dataset.Column) time.Duration {
	if c.Base == types.Timestamp || c.Base == types.Date {
		return 14 * time.Hour
	}
	return ClockSkew
}

package seed

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// backdate moves the times of the loaded rows into the past. New rows then end at the present, where partitions exist
// and checks against the clock hold. If one table cannot be moved the build fails, because it would contradict the rest.
func (g *grower) backdate(ctx context.Context) error {
	if g.opts.Backdate == 0 {
		return nil
	}
	for _, t := range filter(g.shape.parentsFirst(), func(t *table) bool { return t.source > 0 }) {
		g.progress.step("load", t.label())
		err := runSteps(ctx, t, g.backdateTable, g.reportEmbeddedTimes)
		if causedByRow(err) {
			return sqlerr.New(sqlerr.FeatureNotSupported, "cannot move the times of %s for clock = application: %s",
				t.label(), restore.Reason(serverError(err))).WithHint("Use clock = horizon.")
		}
		if err != nil {
			return fmt.Errorf("move the times of %s: %w", t.label(), err)
		}
	}
	return nil
}

func (g *grower) backdateTable(ctx context.Context, t *table) error {
	values := map[*column]string{}
	var names []string
	for _, c := range t.stored() {
		if f := t.reference(c.name); f != nil {
			c.ticks = f.parent.column(f.refColumns[slices.Index(f.columns, c.name)]).ticks
		} else if err := (inspector{g.db, g.opts, g.report}).readTicks(ctx, t, c); err != nil {
			return err
		}
		if value := g.backdatedValue(c); value != "" {
			values[c], names = value, append(names, c.name)
		}
	}
	if len(values) == 0 {
		return nil
	}

	if t.partitioned {
		var statements string
		if err := g.db.scan(ctx, &statements, sqlFile("extend_partitions"), quote.Literal(t.ident()),
			quote.List(names, quote.Literal)); err != nil {
			return err
		}
		if err := g.db.exec(ctx, statements); err != nil {
			return err
		}
	}
	if err := g.stageRewrite(ctx, t, values, inPlace); err != nil {
		return err
	}
	return g.finishRewrite(ctx, t)
}

// backdatedValue returns SQL for a time of row t, or "" for other columns. Values that stand for "never" are kept.
func (g *grower) backdatedValue(c *column) string {
	own, by := "t."+c.ident(), g.opts.Backdate
	move := func(v string) string {
		return fmt.Sprintf("CASE WHEN %s THEN %s - %s ELSE %[2]s END", c.isRealTime(v), v, interval(by))
	}
	boundType := map[string]string{"daterange": "date", "tsrange": "timestamp", "tstzrange": "timestamptz"}[c.baseName]

	switch {
	case c.part != nil:
		return c.partOf("t", g.backdatedValue(c.part.source))
	case c.ticks > 0:
		return fmt.Sprintf("CASE WHEN %s THEN %s - %d ELSE %[2]s END", c.isRealTime(own), own, int64(by.Seconds())*c.ticks)
	case timed(c):
		return move(own)
	case boundType != "":
		return fmt.Sprintf("CASE WHEN NOT isempty(%s) THEN %s(%s::%s, %s::%[4]s, foreshadow_seed.bounds(%[1]s)) ELSE %[1]s END",
			own, c.baseName, move("lower("+own+")"), boundType, move("upper("+own+")"))
	}
	return ""
}

// reportEmbeddedTimes names the other columns that contain dates, such as JSON documents and arrays.
func (g *grower) reportEmbeddedTimes(ctx context.Context, t *table) error {
	others := filter(t.stored(), func(c *column) bool { return g.backdatedValue(c) == "" && !c.is(types.Bytea) })
	tests := quote.List(others, func(c *column) string {
		return fmt.Sprintf(`bool_or(%s::text COLLATE "C" ~ '\m20\d\d-[01]\d-[0-3]\d') IS TRUE`, c.ident())
	})
	var found []bool
	err := g.db.scan(ctx, &found, "SELECT ARRAY[%s]::boolean[] FROM (SELECT * FROM %s OFFSET %d) s", tests, t.from(),
		max(0, t.n-1000))
	for i, hasDates := range found {
		if hasDates {
			g.report.note(t, CheckRule, "the dates inside %s were not moved to the application's clock", others[i].name)
		}
	}
	return err
}

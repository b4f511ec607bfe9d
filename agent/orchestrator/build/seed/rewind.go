package seed

import (
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/sql/quote"
)

// rewind reverts the loaded rows to the time Options.From. It deletes rows created later and their dependents, clears
// later times and recomputes derived columns. Other changes leave no trace in the rows and cannot be reverted.
func (g *grower) rewind(ctx context.Context) error {
	if !g.opts.Rewind {
		return nil
	}
	g.progress.step("rewind", "")
	g.report.Overwritten = map[string][]string{}
	var waiting []*table
	for _, t := range g.shape.tables {
		if err := g.db.execf(ctx, "CREATE UNLOGGED TABLE %s AS SELECT %s FROM %s LIMIT 0", t.stageName,
			g.shape.referenced(t), t.from()); err != nil {
			return err
		}
		if err := g.saveStates(ctx, t); err != nil {
			return fmt.Errorf("read states of %s: %w", t.label(), err)
		}
		if err := g.verifyCreationTime(ctx, t); err != nil {
			return fmt.Errorf("compare the times of %s with those of its children: %w", t.label(), err)
		}
		if !t.created() {
			continue
		}
		if _, err := g.remove(ctx, t, "", fmt.Sprintf("%s > %s", t.time.at("c"), timestamp(g.opts.From))); err != nil {
			return err
		}
		waiting = append(waiting, t)
	}

	for ; len(waiting) > 0; waiting = waiting[1:] {
		for child, f := range g.shape.referencesTo(waiting[0]) {
			if !f.parent.shrunk {
				continue
			}
			removed, err := g.detach(ctx, child, f)
			if err != nil {
				return fmt.Errorf("rewind %s: %w", child.label(), err)
			}
			if removed {
				waiting = append(waiting, child)
			}
		}
	}

	for _, t := range slices.Backward(g.shape.parentsFirst()) {
		if err := g.rewindValues(ctx, t); err != nil {
			return fmt.Errorf("rewind %s: %w", t.label(), err)
		}
	}
	return nil
}

// verifyCreationTime treats a table's time as that of the last change if most rows that seem to be created after
// Options.From have older children that require them. The time at which a feed was last checked is an example.
func (g *grower) verifyCreationTime(ctx context.Context, t *table) error {
	for child, f := range g.shape.referencesTo(t) {
		if !t.created() || !child.created() || !child.column(f.columns[len(f.columns)-1]).notNull {
			continue
		}
		if err := g.db.scan(ctx, &t.time.lastModified, `SELECT 2 * count(*) > (SELECT count(*) FROM %[1]s p WHERE %[2]s > %[3]s)
			FROM %[1]s p WHERE %[2]s > %[3]s AND EXISTS (SELECT FROM %[4]s c WHERE %[5]s AND %[6]s <= %[3]s)`, t.from(),
			t.time.at("p"), timestamp(g.opts.From), child.from(), f.on("p", "c"), child.time.at("c")); err != nil {
			return err
		}
	}
	return nil
}

// created reports whether a table's time is that of its rows' creation.
func (t *table) created() bool { return t.time != nil && !t.time.lastModified }

// controlsVisibility reports whether a column may control row visibility, as a deletion or revocation time does.
// Rewinding it could expose rows that the primary hides.
func (g *grower) controlsVisibility(c *column) bool {
	return c.inPolicy || !c.lastModified && (c.inView || g.shape.secured)
}

// stateColumn returns a table's status column if the table also has event times, or nil.
func (g *grower) stateColumn(t *table) *column {
	c := find(t.columns, t.holdsState)
	if c == nil || g.controlsVisibility(c) || !slices.ContainsFunc(t.columns, t.holdsEvent) {
		return nil
	}
	return c
}

// events returns SQL for a text that encodes which events of row t had occurred by a time.
func (t *table) events(until time.Time) string {
	happened := func(c *column) string { return fmt.Sprintf("(%s <= %s) IS TRUE", c.at("t"), timestamp(until)) }
	return "ARRAY[" + quote.List(filter(t.columns, t.holdsEvent), happened) + "]::text"
}

// saveStates records which states occur with which events in today's rows, such as "closed" once closed_at is set.
func (g *grower) saveStates(ctx context.Context, t *table) error {
	c := g.stateColumn(t)
	if c == nil {
		return nil
	}
	return g.db.execf(ctx, `CREATE UNLOGGED TABLE %s AS SELECT %s AS events, array_agg(DISTINCT t.%[3]s::text) AS seen,
		mode() WITHIN GROUP (ORDER BY t.%[3]s::text) AS usual FROM %[4]s t GROUP BY 1`, t.planName,
		t.events(g.opts.LoadedAt.Add(day)), c.ident(), t.from())
}

// referenced lists the columns of a table that foreign keys refer to. The list may be empty.
func (sh *shape) referenced(t *table) string {
	var names []string
	for _, f := range sh.referencesTo(t) {
		names = append(names, f.refColumns...)
	}
	slices.Sort(names)
	return quote.List(slices.Compact(names), quote.Ident)
}

// remove deletes the rows c that meet a condition, and saves their keys in the staging table.
func (g *grower) remove(ctx context.Context, t *table, using, condition string) (bool, error) {
	sql := fmt.Sprintf("DELETE FROM %s c%s WHERE %s", t.from(), using, condition)
	if keys := g.shape.referenced(t); keys != "" {
		sql = fmt.Sprintf("WITH gone AS (%s RETURNING c.*) INSERT INTO %s SELECT %s FROM gone", sql, t.stageName, keys)
	}
	tag, err := g.db.Exec(ctx, sql)
	if n := tag.RowsAffected(); n > 0 {
		t.total -= t.total * n / t.n
		t.n, t.source, t.shrunk = t.n-n, t.source-n, true
	}
	return tag.RowsAffected() > 0, err
}

// detach handles the rows that refer to deleted parents. If such a row is known to be older, its reference was set
// later. The reference then moves to the row's newest remaining child, like a topic's last post, or becomes NULL. Other
// rows were created after their parents and are deleted, unless many rows of the table have no parent.
func (g *grower) detach(ctx context.Context, t *table, f *foreignKey) (removed bool, err error) {
	c, parent := t.column(f.columns[len(f.columns)-1]), f.parent
	update := func(value, join, condition string) error {
		_, err := succeeded(g.db.execf(ctx, "UPDATE %s c SET %s = %s FROM %s p%s WHERE %s%s", t.from(),
			c.ident(), value, parent.stageName, join, f.on("p", "c"), condition))
		return err
	}

	optional := t.created()
	b := find(parent.fks, func(b *foreignKey) bool { return b.parent == t && b != f && len(b.columns) == 1 })
	if optional && b != nil && parent != t && parent.time != nil && len(f.columns) == 1 && !c.generated {
		if err := update("b.key", fmt.Sprintf(", (SELECT DISTINCT ON (1) b.%s AS owner, b.%s AS key FROM %s b WHERE true%s "+
			"ORDER BY 1, %s DESC, 2) b", quote.Ident(b.columns[0]), quote.Ident(f.refColumns[0]), parent.from(), b.tagged("b"),
			parent.time.at("b")), " AND b.owner::text = c."+quote.Ident(b.refColumns[0])+"::text"); err != nil {
			return false, err
		}
	}

	if !optional {
		if err := g.db.scan(ctx, &optional, "SELECT count(%s) < %g * count(*) FROM %s", c.ident(), matchThreshold,
			t.from()); err != nil {
			return false, err
		}
	}

	if optional && !c.notNull && !c.generated && !g.shape.secured {
		if err := update("NULL", "", ""); err != nil {
			return false, err
		}
	}
	removed, err = g.remove(ctx, t, " USING "+parent.stageName+" p", f.on("p", "c"))
	if removed && t.created() {
		g.report.note(t, CheckNote, "some older rows are missing, because they need a later row of %s", parent.label())
	}
	return removed, err
}

// rewindValues clears the times after Options.From, or resets them to the row's creation time if they cannot be NULL.
// It also compacts the table after the deletions.
func (g *grower) rewindValues(ctx context.Context, t *table) error {
	if err := g.db.exec(ctx, "DROP TABLE "+t.stageName); err != nil {
		return err
	}
	values := map[*column]string{}
	for _, c := range t.columns {
		keepsValues := c.past && c != t.time && g.controlsVisibility(c)
		if c.lastModified || t.namesState(c) || keepsValues {
			g.report.Overwritten[t.label()] = append(g.report.Overwritten[t.label()], c.name)
		}
		if keepsValues {
			g.report.note(t, CheckNote, "%s keeps today's values, because it may decide who sees rows", c.name)
		}
		if !c.past || !t.updatable(c) || g.controlsVisibility(c) {
			continue
		}

		earlier := "NULL"
		switch {
		case c.ticks > 0 && !c.lastModified:
			earlier = "0"
		case t.time != nil && t.time != c && (c.notNull || c.lastModified):
			earlier = c.fromTimestamp(fmt.Sprintf("least(%s, %s)", t.time.at("t"), timestamp(g.opts.From)))
		case c.notNull || c == t.time:
			earlier = c.fromTimestamp(timestamp(g.opts.From))
		}
		values[c] = fmt.Sprintf("CASE WHEN %s > %s THEN %s ELSE t.%s END", c.at("t"), timestamp(g.opts.From), earlier,
			c.ident())
	}

	joins := t.recompute(values)
	if c := g.stateColumn(t); c != nil { // replace a state that requires a later event with the usual earlier state
		joins += fmt.Sprintf(" LEFT JOIN %s states ON states.events = %s", t.planName, t.events(g.opts.From))
		values[c] = fmt.Sprintf("CASE WHEN t.%s::text <> ALL (array_remove(states.seen, NULL)) THEN states.usual::%s "+
			"ELSE t.%[1]s END", c.ident(), c.typeName)
	}
	if t.n > 0 && !t.shrunk && !t.created() {
		g.report.note(t, CheckNote, "not rewound: no column or reference tells when its rows were created")
	}
	if len(values) == 0 && !t.shrunk {
		return nil
	}
	_, err := g.rewrite(ctx, t, values, joins+inPlace, "its rows keep later times and today's derived columns")
	return err
}

package generate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// Rewind reverts the loaded rows to the time Options.From. It deletes rows created later and their dependents, clears
// later times and recomputes derived columns. Other changes leave no trace in the rows and cannot be reverted.
func (g *Generator) Rewind(ctx context.Context) error {
	if !g.opts.Rewind {
		return nil
	}

	g.db.Progress.Step("rewind", "")
	g.db.Report.Overwritten = map[string][]string{}
	var waiting []*table
	for _, t := range g.schema.tables {
		if err := g.db.Runf(ctx, "CREATE UNLOGGED TABLE %s AS SELECT %s FROM %s LIMIT 0", t.stageName,
			g.schema.referenced(t), t); err != nil {
			return err
		}
		if err := g.saveStates(ctx, t); err != nil {
			return fmt.Errorf("read states of %s: %w", t.Label(), err)
		}
		if err := g.verifyCreationTime(ctx, t); err != nil {
			return fmt.Errorf("compare the times of %s with those of its children: %w", t.Label(), err)
		}
		if !t.HasCreationTime() {
			continue
		}
		isLater := t.Time.At("c") + " > " + dataset.Timestamp(g.opts.From)
		if _, err := g.remove(ctx, t, "", isLater); err != nil {
			return err
		}
		waiting = append(waiting, t)
	}

	for ; len(waiting) > 0; waiting = waiting[1:] {
		for child, f := range g.schema.referencesTo(waiting[0]) {
			if !f.parent.Shrunk {
				continue
			}
			removed, err := g.detach(ctx, child, f)
			if err != nil {
				return fmt.Errorf("rewind %s: %w", child.Label(), err)
			}
			if removed {
				waiting = append(waiting, child)
			}
		}
	}

	for _, t := range slices.Backward(g.schema.parentsFirst()) {
		if err := g.rewindValues(ctx, t); err != nil {
			return fmt.Errorf("rewind %s: %w", t.Label(), err)
		}
	}
	return nil
}

// verifyCreationTime treats a table's time as that of the last change if most rows that seem to be created after
// Options.From have older children that require them. The time at which a feed was last checked is an example.
func (g *Generator) verifyCreationTime(ctx context.Context, t *table) error {
	for child, f := range g.schema.referencesTo(t) {
		if !t.HasCreationTime() || !child.HasCreationTime() || !child.Column(f.Columns[len(f.Columns)-1]).NotNull {
			continue
		}
		query := quote.Fill(`SELECT 2 * count(*) > (SELECT count(*) FROM {table} p WHERE {created} > {cutoff})
			FROM {table} p WHERE {created} > {cutoff} AND EXISTS (SELECT FROM {child} c WHERE {refers}
			AND {child_created} <= {cutoff})`, quote.Fields{
			"table":         t,
			"created":       t.Time.At("p"),
			"cutoff":        dataset.Timestamp(g.opts.From),
			"child":         child,
			"refers":        f.On("p", "c"),
			"child_created": child.Time.At("c"),
		})
		if err := g.db.Scan(ctx, query, &t.Time.LastModified); err != nil {
			return err
		}
	}
	return nil
}

// controlsVisibility reports whether a column may control row visibility, as a deletion or revocation time does.
// Rewinding it could expose rows that the primary hides.
func (g *Generator) controlsVisibility(c *dataset.Column) bool {
	return c.InPolicy || (!c.LastModified && (c.InView || g.schema.Secured))
}

// stateColumn returns a table's status column if the table also has event times, or nil.
func (g *Generator) stateColumn(t *table) *dataset.Column {
	c := dataset.Find(t.Columns, t.holdsState)
	if c == nil || g.controlsVisibility(c) || !slices.ContainsFunc(t.Columns, t.holdsEvent) {
		return nil
	}
	return c
}

// events returns SQL for a text that encodes which events of row t had occurred by a time.
func (t *table) events(until time.Time) string {
	happened := func(c *dataset.Column) string {
		return fmt.Sprintf("(%s <= %s) IS TRUE", c.At("t"), dataset.Timestamp(until))
	}
	return "ARRAY[" + quote.List(dataset.Filter(t.Columns, t.holdsEvent), happened) + "]::text"
}

// saveStates records which states occur with which events in today's rows, such as "closed" once closed_at is set.
func (g *Generator) saveStates(ctx context.Context, t *table) error {
	c := g.stateColumn(t)
	if c == nil {
		return nil
	}
	return g.db.Run(ctx, quote.Fill(`CREATE UNLOGGED TABLE {states} AS SELECT {events} AS events,
		array_agg(DISTINCT t.{state}::text) AS seen, mode() WITHIN GROUP (ORDER BY t.{state}::text) AS usual
		FROM {table} t GROUP BY 1`,
		quote.Fields{
			"states": t.planName,
			"events": t.events(g.opts.LoadedAt.Add(day)),
			"state":  c,
			"table":  t,
		}))
}

// referenced lists the columns of a table that foreign keys refer to. The list may be empty.
func (sh *plannedSchema) referenced(t *table) string {
	var names []string
	for _, f := range sh.referencesTo(t) {
		names = append(names, f.RefColumns...)
	}
	slices.Sort(names)
	return quote.List(slices.Compact(names), quote.Ident)
}

// remove deletes the rows c that meet a condition, and saves their keys in the staging table.
func (g *Generator) remove(ctx context.Context, t *table, using, condition string) (bool, error) {
	sql := fmt.Sprintf("DELETE FROM %s c%s WHERE %s", t, using, condition)
	if keys := g.schema.referenced(t); keys != "" {
		sql = fmt.Sprintf("WITH gone AS (%s RETURNING c.*) INSERT INTO %s SELECT %s FROM gone", sql, t.stageName, keys)
	}
	tag, err := g.db.Exec(ctx, sql)
	if n := tag.RowsAffected(); n > 0 {
		t.TotalRows -= t.TotalRows * n / t.Rows
		t.Rows -= n
		t.SourceRows -= n
		t.Shrunk = true
	}
	return tag.RowsAffected() > 0, err
}

// detach handles the rows that refer to deleted parents. If such a row is known to be older, its reference was set
// later. The reference then moves to the row's newest remaining child, like a topic's last post, or becomes NULL. Other
// rows were created after their parents and are deleted, unless many rows of the table have no parent.
func (g *Generator) detach(ctx context.Context, t *table, f *foreignKey) (removed bool, err error) {
	c := t.Column(f.Columns[len(f.Columns)-1])
	parent := f.parent
	update := func(value, join, condition string) error {
		statement := quote.Fill("UPDATE {table} c SET {reference} = {value} FROM {deleted} p{join} "+
			"WHERE {refers}{and_condition}", quote.Fields{
			"table":         t,
			"reference":     c,
			"value":         value,
			"deleted":       parent.stageName,
			"join":          join,
			"refers":        f.On("p", "c"),
			"and_condition": condition,
		})
		_, err := succeeded(g.db.Run(ctx, statement))
		return err
	}

	optional := t.HasCreationTime()
	b := dataset.Find(parent.fks, func(b *foreignKey) bool { return b.parent == t && b != f && len(b.Columns) == 1 })
	if optional && b != nil && parent != t && parent.Time != nil && len(f.Columns) == 1 && !c.Generated {
		newest := quote.Fill(", (SELECT DISTINCT ON (1) b.{owner} AS owner, b.{key} AS key FROM {parent} b "+
			"WHERE true{and_tagged} ORDER BY 1, {created} DESC, 2) b", quote.Fields{
			"owner":      b.ColumnIdent(),
			"key":        f.KeyIdent(),
			"parent":     parent,
			"and_tagged": b.Tagged("b"),
			"created":    parent.Time.At("b"),
		})
		if err := update("b.key", newest, " AND b.owner::text = c."+b.KeyIdent()+"::text"); err != nil {
			return false, err
		}
	}

	if !optional {
		if err := g.db.Scanf(ctx, &optional, "SELECT count(%s) < %g * count(*) FROM %s", c, inspect.MatchThreshold,
			t); err != nil {
			return false, err
		}
	}

	if optional && !c.NotNull && !c.Generated && !g.schema.Secured {
		if err := update("NULL", "", ""); err != nil {
			return false, err
		}
	}

	removed, err = g.remove(ctx, t, " USING "+parent.stageName+" p", f.On("p", "c"))
	if removed && t.HasCreationTime() {
		g.db.Notef(t, "some older rows are missing, because they need a later row of %s", parent.Label())
	}
	return removed, err
}

// rewindValues clears the times after Options.From, or resets them to the row's creation time if they cannot be NULL.
// It also compacts the table after the deletions.
func (g *Generator) rewindValues(ctx context.Context, t *table) error {
	if err := g.db.Run(ctx, "DROP TABLE "+t.stageName); err != nil {
		return err
	}

	values := map[*dataset.Column]string{}
	for _, c := range t.Columns {
		keepsValues := c.Past && c != t.Time && g.controlsVisibility(c)
		if c.LastModified || t.namesState(c) || keepsValues {
			g.db.Report.Overwritten[t.Label()] = append(g.db.Report.Overwritten[t.Label()], c.Name)
		}
		if keepsValues {
			g.db.Notef(t, "%s keeps today's values, because it may decide who sees rows", c.Name)
		}
		if !c.Past || !t.Updatable(c) || g.controlsVisibility(c) {
			continue
		}

		earlier := "NULL"
		switch {
		case c.Ticks > 0 && !c.LastModified:
			earlier = "0"
		case t.Time != nil && t.Time != c && (c.NotNull || c.LastModified):
			earlier = c.FromTimestamp(fmt.Sprintf("least(%s, %s)", t.Time.At("t"), dataset.Timestamp(g.opts.From)))
		case c.NotNull || c == t.Time:
			earlier = c.FromTimestamp(dataset.Timestamp(g.opts.From))
		}
		values[c] = fmt.Sprintf("CASE WHEN %s > %s THEN %s ELSE t.%s END", c.At("t"), dataset.Timestamp(g.opts.From),
			earlier, c)
	}

	joins := t.recompute(values, func(*dataset.Derived) bool { return true })
	if c := g.stateColumn(t); c != nil { // replace a state that requires a later event with the usual earlier state
		joins += fmt.Sprintf(" LEFT JOIN %s states ON states.events = %s", t.planName, t.events(g.opts.From))
		values[c] = fmt.Sprintf("CASE WHEN t.%s::text <> ALL (array_remove(states.seen, NULL)) THEN states.usual::%s "+
			"ELSE t.%s END", c, c.TypeName, c)
	}
	if t.Rows > 0 && !t.Shrunk && !t.HasCreationTime() {
		g.db.Notef(t, "not rewound: no column or reference tells when its rows were created")
	}
	if len(values) == 0 && !t.Shrunk {
		return nil
	}
	_, err := g.db.Rewrite(ctx, t.Table, values, joins+dataset.InPlace,
		"its rows keep later times and today's derived columns")
	return err
}

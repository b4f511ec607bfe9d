package seed

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/quote"
)

// aging holds how a table's rows change until the horizon; see models.go.
type aging struct {
	subject      *subject
	countFollows *table   // the parent to whose new rows the number of new rows was fitted
	lateChildren []*table // the tables whose new rows refer to the heirs
	hasHeirs     bool
	knowsPast    bool // the models' earlier states come from the change history

	updates map[*column]string // SQL for the last-modified times of row t
	aged    map[*column]string // SQL for its state and event times
	ageJoin string             // the join that these need
}

// life lists the columns of a table that change as a row ages.
type life struct {
	state             *column   // may be nil
	states, transient []string  // in the order of age; those that rows leave
	secondary         []*column // further states, which change together with the first
	events, touches   []*column
}

// planAging plans the changes of a table's rows until the horizon, except those of derived columns.
func (p *planner) planAging(ctx context.Context, t *table) error {
	if !p.opts.To.After(p.opts.From) || t.moved || t.n == 0 {
		return nil
	}
	if err := p.inspector.tolerate(t, p.planLife(ctx, t)); err != nil {
		return fmt.Errorf("plan the aging of rows: %w", err)
	}
	return nil
}

func (p *planner) planLife(ctx context.Context, t *table) error {
	l, err := p.readLife(ctx, t)
	if err != nil {
		return err
	}

	if t.canAge() && (len(l.transient) > 0 || len(l.events) > 0 || len(t.lateChildren) > 0) {
		if err := p.writeHeirs(ctx, t, l); err != nil {
			return err
		}
		t.hasHeirs = true
		if err := p.inheritChanges(ctx, t, l); err != nil || len(t.shifts) <= maxFollowedPeriods {
			return err
		}
	} else if len(l.transient) > 0 {
		p.report.note(t, CheckRule, "existing rows keep their %s, because the table has no single-column primary key "+
			"or too little history", l.state.name)
	}

	for _, c := range l.touches {
		if err := p.planTouch(ctx, t, c); err != nil {
			return err
		}
	}
	return nil
}

// readLife finds the columns that change with age and may be changed: a draft must not become visible.
func (p *planner) readLife(ctx context.Context, t *table) (l life, err error) {
	free := filter(t.columns, func(c *column) bool { return !t.determined(c) })
	l.touches = filter(free, func(c *column) bool { return c.lastModified && t.updatable(c) })
	if !t.created() || t.n < minAgedRows {
		return l, nil
	}

	for _, c := range filter(free, t.namesState) {
		var states, transient []string
		if err := p.db.row(ctx, sqlFile("states"), c.ident(), t.time.at("t"), p.opts.sample(t), maxTallied+1).
			Scan(&states, &transient); err != nil {
			return l, err
		}
		switch {
		case len(transient) == 0 || len(states) > maxTallied:
		case p.shape.secured || c.inView || !t.holdsState(c):
			p.report.note(t, CheckRule, "existing rows keep their %s, because a key, policy or view may depend on it", c.name)
			return life{touches: l.touches}, nil
		case l.state == nil:
			l.state, l.states, l.transient = c, states, transient
		default:
			l.secondary = append(l.secondary, c)
		}
	}

	if !p.shape.secured {
		l.events = filter(free, func(c *column) bool { return t.holdsEvent(c) && !c.inView && !t.inPredicate(c) })
	}
	return l, nil
}

// inheritChanges stores what each heir takes from its models m. Without the history, a row o that is in a final state
// keeps it, because its model may have been in another state all along.
func (p *planner) inheritChanges(ctx context.Context, t *table, l life) error {
	var values []string
	inherit := func(aggregate string) string {
		values = append(values, fmt.Sprintf("%s AS v%d", aggregate, len(values)))
		return fmt.Sprintf("aged.v%d", len(values)-1)
	}
	updates, aged, follows, horizon := map[*column]string{}, map[*column]string{}, "true", timestamp(p.opts.To)

	if l.state != nil {
		follows = fmt.Sprintf("(%t OR o.%s::text IN (m.%[2]s::text, %s))", t.knowsPast, l.state.ident(),
			quote.List(l.transient, quote.Literal))
		for _, c := range append(l.secondary, l.state) {
			latest := inherit(fmt.Sprintf("(array_agg(m.%s::text ORDER BY h.shift DESC) FILTER (WHERE %s))[1]", c.ident(), follows))
			aged[c] = fmt.Sprintf("coalesce(%s::%s, t.%s)", latest, c.typeName, c.ident())
		}
	}
	for _, c := range l.events {
		at := inherit(fmt.Sprintf("min(least(%s + h.shift, %s)) FILTER (WHERE %[1]s > h.since AND %[3]s)", c.at("m"), horizon, follows))
		aged[c] = fmt.Sprintf("coalesce(%s, t.%s)", c.fromTimestamp(at), c.ident())
	}
	for _, c := range l.touches {
		at := inherit(fmt.Sprintf("max(%s + h.shift) FILTER (WHERE %[1]s > h.since AND %[1]s + h.shift <= %s)", c.at("m"), horizon))
		updates[c] = fmt.Sprintf("greatest(%s, t.%s)", c.fromTimestamp(at), c.ident())
	}
	if values == nil {
		return nil
	}

	key := t.primaryKey().ident()
	if err := p.db.execf(ctx, `CREATE UNLOGGED TABLE %s_values AS SELECT h.key, %s FROM %[1]s h
		JOIN %[3]s m ON m.%[4]s = h.model JOIN %[3]s o ON o.%[4]s = h.origin GROUP BY h.key`,
		t.heirsName, strings.Join(values, ", "), t.from(), key); err != nil {
		return err
	}
	t.updates, t.aged = updates, aged
	t.ageJoin = fmt.Sprintf(" LEFT JOIN %s_values aged ON aged.key = t.%s", t.heirsName, key)
	return nil
}

// planTouch replays the updates of rows that have no models.
//
// A row that is older than the window and was updated during it is updated
// again, at the same offset in the last period. Updates of younger rows are replayed on their copies. An update within
// a day of a row's creation counts as part of the creation.
func (p *planner) planTouch(ctx context.Context, t *table, c *column) error {
	start := p.end.Add(-p.lastShift)
	if t.shifts != nil {
		start = t.start
	}
	again := fmt.Sprintf("%s > %s AND %[1]s <= %[3]s", c.at("t"), timestamp(start), timestamp(p.opts.To.Add(-p.lastShift)))
	if t.time != nil && t.time != c {
		again += fmt.Sprintf(" AND %s <= %s AND %s > %[1]s + interval '1 day'", t.time.at("t"), timestamp(start), c.at("t"))
	} else if t.time == c && t.m > 0 { // c is the table's only time, so these rows are donors
		return nil
	}
	var found bool
	if err := p.db.scan(ctx, &found, "SELECT EXISTS (SELECT FROM %s t WHERE %s)", t.from(), again); err != nil || !found {
		return err
	}
	t.updates[c] = fmt.Sprintf("CASE WHEN %s THEN %s ELSE %s END", again,
		c.fromTimestamp(c.at("t")+" + "+interval(p.lastShift)), valueOf(t.updates, c))
	return nil
}

// namesState reports whether a column is probably a status. Beside billing_city, billing_state is part of an address.
func (t *table) namesState(c *column) bool {
	if prefix, _, found := strings.Cut(c.name, "state"); found && t.column(prefix+"city") != nil {
		return false
	}
	return containsAny(c.name, "status", "state", "stage") && (textual(c) || c.enum || c.measure())
}

// holdsState reports whether a column is a status that can change. It may refer to a table of states.
func (t *table) holdsState(c *column) bool {
	f := t.reference(c.name)
	listed := f != nil && len(f.columns) == 1 && f.parent.n <= maxTallied && !c.generated && !c.inPolicy &&
		!t.inKey(c.name) && !strings.Contains(t.partitionKey, c.name)
	return t.namesState(c) && (t.updatable(c) || listed) && !t.inPredicate(c)
}

// inPredicate reports whether a partial key depends on a column.
func (t *table) inPredicate(c *column) bool {
	return slices.ContainsFunc(slices.Concat(t.keys, t.exclusions), func(k *key) bool {
		return strings.Contains(k.predicate, c.name)
	})
}

// holdsEvent reports whether a column is the time of a one-time event, such as a shipment.
func (t *table) holdsEvent(c *column) bool {
	return c.past && !c.lastModified && !c.notNull && c != t.time && t.updatable(c)
}

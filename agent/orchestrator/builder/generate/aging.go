package generate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// aging holds how a table's rows change until the horizon; see aging_models.go.
type aging struct {
	subject      *subject
	lateChildren []*table // the tables whose new rows refer to the heirs
	hasHeirs     bool

	updates map[*dataset.Column]string // SQL for the last-modified times of row t
	aged    map[*dataset.Column]string // SQL for its state and event times
	ageJoin string                     // the join that these need
}

// life lists the columns of a table that change as a row ages.
type life struct {
	state             *dataset.Column   // may be nil
	states, transient []string          // in the order of age; those that rows leave
	secondary         []*dataset.Column // further states, which change together with the first
	events, touches   []*dataset.Column
	traits            map[*dataset.Column]string // see readTraits
	knowsPast         bool                       // the models' earlier states come from the change history
}

// needsHeirs reports whether a table's rows get models.
func (t *table) needsHeirs(l life) bool {
	return t.canAge() && (len(l.transient) > 0 || len(l.events) > 0 || len(t.lateChildren) > 0)
}

// findModels examines how a table's rows age, and writes their models. It returns nil if the rows stay as they are.
func (p *planner) findModels(ctx context.Context, t *table) (*life, error) {
	if !p.opts.To.After(p.opts.From) || t.Moved || t.Rows == 0 {
		return nil, nil
	}

	l, err := p.readLife(ctx, t)
	if err == nil && t.needsHeirs(l) {
		err = p.writeAllModels(ctx, t, &l)
	}
	if err != nil {
		return nil, p.db.Tolerate(t, fmt.Errorf("find the models of rows: %w", err))
	}
	return &l, nil
}

// planAging plans the changes of a table's rows until the horizon, except those of derived columns.
func (p *planner) planAging(ctx context.Context, t *table, l life) error {
	if t.needsHeirs(l) {
		if err := p.writeHeirs(ctx, t); err != nil {
			return err
		}
		t.hasHeirs = true
		if err := p.inheritChanges(ctx, t, l); err != nil || len(t.shifts) <= maxFollowedPeriods {
			return err
		}
	} else if len(l.transient) > 0 {
		p.db.Reportf(t, fidelity.CheckRule,
			"existing rows keep their %s, because the table has no single-column primary key "+
				"or too little history", l.state.Name)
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
	free := dataset.Filter(t.Columns, t.hasOwnValues)
	l.touches = dataset.Filter(free, func(c *dataset.Column) bool { return c.LastModified && t.Updatable(c) })
	if !t.HasCreationTime() || t.Rows < inspect.MinRows {
		return l, nil
	}

	for _, c := range dataset.Filter(free, t.namesState) {
		query := quote.Fill(sqlFile("states"), quote.Fields{
			"column":  c,
			"created": t.Time.At("t"),
			"sample":  t.Sample(),
			"limit":   inspect.MaxKinds + 1,
		})
		var states, transient []string
		if err := p.db.Scan(ctx, query, &states, &transient); err != nil {
			return l, err
		}
		switch {
		case len(transient) == 0 || len(states) > inspect.MaxKinds:
		case p.schema.Secured || c.InView || !t.holdsState(c):
			p.db.Reportf(t, fidelity.CheckRule,
				"existing rows keep their %s, because a key, policy or view may depend on it", c.Name)
			return life{touches: l.touches}, nil
		case l.state == nil:
			l.state = c
			l.states = states
			l.transient = transient
		default:
			l.secondary = append(l.secondary, c)
		}
	}

	if !p.schema.Secured {
		l.events = dataset.Filter(free, func(c *dataset.Column) bool {
			return t.holdsEvent(c) && !c.InView && !t.InPredicate(c)
		})
	}
	if l.state != nil {
		l.traits, err = p.readTraits(ctx, t, l)
	}
	return l, err
}

// hasOwnValues reports whether a column has values that do not come from children. A ticket's closing time may equal that of
// its rating, but a ticket without a rating has one too.
func (t *table) hasOwnValues(c *dataset.Column) bool {
	return !slices.ContainsFunc(t.Derived, func(d *dataset.Derived) bool { return d.Column == c && !d.Bound && !d.Partial })
}

// readTraits finds the columns that are set or true only in some states, such as a tracking number. It returns SQL for the
// value that each column's trait should have in the state of the row t.
func (p *planner) readTraits(ctx context.Context, t *table, l life) (map[*dataset.Column]string, error) {
	columns := dataset.Filter(t.Columns, func(c *dataset.Column) bool {
		isKnown := c == l.state || c == t.Time || slices.Contains(l.secondary, c) || slices.Contains(l.touches, c) || !t.hasOwnValues(c)
		return c.Trait("t") != "" && !isKnown && !c.InView && !t.InPredicate(c) && (t.Updatable(c) || t.mayInheritParent(c))
	})
	var conditions []string
	for _, c := range columns {
		conditions = append(conditions, c.Trait("t"))
	}

	expected, err := inspect.ReadTraitsOfStates(ctx, p.db, l.state, t.SmallSample(), conditions)
	if err != nil {
		return nil, err
	}
	traits := map[*dataset.Column]string{}
	for i, c := range columns {
		if expected[i] != "" {
			traits[c] = expected[i]
		}
	}
	return traits, nil
}

// mayInheritParent reports whether a row can take a reference from its model, which may belong to another tenant.
func (t *table) mayInheritParent(c *dataset.Column) bool {
	f := t.reference(c.Name)
	if f == nil || !f.IsPlain() || len(f.shared) > 0 || c.Generated || t.InKey(c.Name) {
		return false
	}

	mayShareTenant := len(t.tenantColumns()) > 0 || slices.ContainsFunc(t.MeetingPaths(), func(m dataset.Meeting) bool {
		return m.First.Via == f.ForeignKey || m.Second.Via == f.ForeignKey
	})
	isSummarized := slices.ContainsFunc(f.parent.Derived, func(d *dataset.Derived) bool { return d.Ref == f.ForeignKey })
	isStable := f.parent != t && !t.PointsToChild(f.ForeignKey) && !f.parent.Moved && !f.parent.Expires()
	return isStable && !mayShareTenant && !isSummarized
}

// inheritChanges stores what each heir takes from its models m. Without the history, a row o that is in a final state
// keeps it, because its model may have been in another state all along.
func (p *planner) inheritChanges(ctx context.Context, t *table, l life) error {
	var values []string
	inherit := func(aggregate string) string {
		values = append(values, fmt.Sprintf("%s AS v%d", aggregate, len(values)))
		return fmt.Sprintf("aged.v%d", len(values)-1)
	}

	updates := map[*dataset.Column]string{}
	aged := map[*dataset.Column]string{}
	follows := "true"
	horizon := dataset.Timestamp(p.opts.To)

	if l.state != nil {
		follows = quote.Fill("({knows_past} OR o.{state}::text IN (m.{state}::text, {transient}))", quote.Fields{
			"knows_past": l.knowsPast,
			"state":      l.state,
			"transient":  quote.List(l.transient, quote.Literal),
		})
		for _, c := range append(l.secondary, l.state) {
			latest := inherit(fmt.Sprintf("(array_agg(m.%s::text ORDER BY h.shift DESC) FILTER (WHERE %s))[1]", c, follows))
			aged[c] = fmt.Sprintf("coalesce(%s::%s, t.%s)", latest, c.TypeName, c)
		}
	}

	for _, c := range l.events {
		at := inherit(quote.Fill("min(least({time} + h.shift, {horizon})) FILTER (WHERE {time} > h.since AND {follows})",
			quote.Fields{"time": c.At("m"), "horizon": horizon, "follows": follows}))
		aged[c] = fmt.Sprintf("coalesce(%s, t.%s)", c.FromTimestamp(at), c)
	}

	for _, c := range dataset.Filter(t.Columns, func(c *dataset.Column) bool { return l.traits[c] != "" }) {
		value := "m." + c.Ident()
		if c.HoldsTime() {
			value = c.FromTimestamp(fmt.Sprintf("CASE WHEN m.%s IS NOT NULL THEN least(%s + h.shift, %s) END", c, c.At("m"), horizon))
		}
		ofModel := inherit(fmt.Sprintf("(array_agg((%s)::text ORDER BY h.shift DESC) FILTER (WHERE %s))[1]", value, follows))
		aged[c] = quote.Fill(`CASE WHEN {new_state} <> t.{state} THEN (
				SELECT CASE WHEN ({trait}) <> {expected} THEN {of_model}::{type} ELSE t.{column} END
				FROM (SELECT {new_state} AS {state}, {own} AS {column}) t) ELSE {own} END`, quote.Fields{
			"trait":     c.Trait("t"),
			"expected":  l.traits[c],
			"of_model":  ofModel,
			"type":      c.TypeName,
			"column":    c,
			"new_state": aged[l.state],
			"state":     l.state,
			"own":       dataset.ValueOf(aged, c),
		})
	}

	for _, c := range l.touches {
		at := inherit(quote.Fill("max({time} + h.shift) FILTER (WHERE {time} > h.since AND {time} + h.shift <= {horizon})",
			quote.Fields{"time": c.At("m"), "horizon": horizon}))
		updates[c] = fmt.Sprintf("greatest(%s, t.%s)", c.FromTimestamp(at), c)
	}
	if values == nil {
		return nil
	}

	key := t.PrimaryKey().Ident()
	statement := quote.Fill(`CREATE UNLOGGED TABLE {heirs}_values AS SELECT h.key, {values} FROM {heirs} h
		JOIN (SELECT * FROM {table} WHERE {key} IN (SELECT model FROM {heirs}) OFFSET 0) m ON m.{key} = h.model
		JOIN (SELECT * FROM {table} WHERE {key} IN (SELECT origin FROM {heirs}) OFFSET 0) o ON o.{key} = h.origin GROUP BY h.key`,
		quote.Fields{"heirs": t.heirsName, "values": strings.Join(values, ", "), "table": t, "key": key})
	if err := p.db.Run(ctx, statement); err != nil {
		return err
	}

	t.updates = updates
	t.aged = aged
	t.State = l.state
	t.ageJoin = fmt.Sprintf(" LEFT JOIN %s_values aged ON aged.key = t.%s", t.heirsName, key)
	return nil
}

// planTouch replays the updates of rows that have no models.
//
// A row that is older than the window and was updated during it is updated
// again, at the same offset in the last period. Updates of younger rows are replayed on their copies. An update within
// a day of a row's creation counts as part of the creation.
func (p *planner) planTouch(ctx context.Context, t *table, c *dataset.Column) error {
	start := p.end.Add(-p.lastShift)
	if t.shifts != nil {
		start = t.start
	}

	again := quote.Fill("{time} > {start} AND {time} <= {end}", quote.Fields{
		"time":  c.At("t"),
		"start": dataset.Timestamp(start),
		"end":   dataset.Timestamp(p.opts.To.Add(-p.lastShift)),
	})
	if t.Time != nil && t.Time != c {
		again += quote.Fill(" AND {created} <= {start} AND {modified} > {created} + interval '1 day'",
			quote.Fields{"created": t.Time.At("t"), "start": dataset.Timestamp(start), "modified": c.At("t")})
	} else if t.Time == c && t.NewRows > 0 { // c is the table's only time, so these rows are donors
		return nil
	}

	var found bool
	if err := p.db.Scanf(ctx, &found, "SELECT EXISTS (SELECT FROM %s t WHERE %s)", t, again); err != nil || !found {
		return err
	}
	t.updates[c] = fmt.Sprintf("CASE WHEN %s THEN %s ELSE %s END", again,
		c.FromTimestamp(c.At("t")+" + "+dataset.Interval(p.lastShift)), dataset.ValueOf(t.updates, c))
	return nil
}

// namesState reports whether a column is probably a status. Beside billing_city, billing_state is part of an address.
func (t *table) namesState(c *dataset.Column) bool {
	if prefix, _, found := strings.Cut(c.Name, "state"); found && t.Column(prefix+"city") != nil {
		return false
	}
	return c.NameContains("status", "state", "stage") && (c.IsText() || c.Enum || c.IsQuantity())
}

// holdsState reports whether a column is a status that can change. It may refer to a table of states.
func (t *table) holdsState(c *dataset.Column) bool {
	f := t.reference(c.Name)
	listed := f != nil && len(f.Columns) == 1 && f.parent.Rows <= inspect.MaxKinds && !c.Generated && !c.InPolicy &&
		!t.InKey(c.Name) && !strings.Contains(t.PartitionKey, c.Name)
	return t.namesState(c) && (t.Updatable(c) || listed) && !t.InPredicate(c)
}

// holdsEvent reports whether a column is the time of a one-time event, such as a shipment.
func (t *table) holdsEvent(c *dataset.Column) bool {
	return c.Past && !c.LastModified && !c.NotNull && c != t.Time && t.Updatable(c)
}

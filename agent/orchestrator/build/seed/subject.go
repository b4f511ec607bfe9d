package seed

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"foreshadow/sql/quote"
)

// subject describes the parent that a table's rows are about: the case of an event rather than its clerk.
type subject struct {
	*foreignKey
	kind   string   // SQL for the kind of row t
	common []string // the kinds that many parents have
	once   []string // those that a parent has at most once
	late   bool     // rows arrive for parents that are older than the window, and the copies go to their heirs
}

const (
	minAgedRows  = 20   // smaller tables show no pattern
	minLateShare = 0.01 // of the rows in the window
	// maxAdjustment is the share of a table's projected rows by which it may deviate in order to keep a rule.
	maxAdjustment = 0.1
)

// inheritance returns the reference that is also the table's primary key, or nil.
func (t *table) inheritance() *foreignKey {
	if k := t.primaryKey(); k != nil {
		return find(t.fks, func(f *foreignKey) bool {
			return f.parent != t && f.tag == "" && slices.Equal(f.columns, []string{k.name})
		})
	}
	return nil
}

// followPolymorphicParents grows a table that has rows for all of its parents, such as a search index. The forecast
// does not know these references.
func (t *table) followPolymorphicParents() {
	var parents, added int64
	for _, f := range filter(t.fks, func(f *foreignKey) bool { return f.tag != "" }) {
		parents, added = parents+f.parent.n, added+f.parent.m
	}
	if added > 0 && ratio(t.n, parents) >= matchThreshold {
		t.m = int64(ratio(t.n, parents) * float64(added))
		t.countFollows = find(t.fks, func(f *foreignKey) bool { return f.tag != "" && f.parent.m > 0 }).parent
	}
}

// subjectReference returns the reference to the largest parent if that grows, or nil.
func (t *table) subjectReference() (largest *foreignKey) {
	if f := t.inheritance(); f != nil && !f.frozen {
		return f
	}
	for _, f := range t.fks {
		if f.tag != "" && (!f.onlyTag || f.asText) { // the subjects are in several tables, or have keys of another type
			return nil
		}
		if f.parent != t && f.parent.n >= minAgedRows && (largest == nil || f.parent.n > largest.parent.n) {
			largest = f
		}
	}

	if largest == nil || largest.frozen || len(largest.columns) > 1 {
		return nil
	}
	if slices.ContainsFunc(t.fks, func(f *foreignKey) bool { return f != largest && f.parent == largest.parent }) {
		return nil // the rows link two parents
	}
	return largest
}

// namesKind reports whether a column probably tells what kind of thing or event a row is.
func namesKind(c *column) bool {
	return containsAny(c.name, "kind", "type", "activity", "action", "event") && (textual(c) || c.enum) ||
		containsAny(c.name, "kind", "type") && integer(c)
}

// readKindColumns finds the columns that divide a table's rows into kinds. The name is not enough: transaction_id would
// make each row a kind of its own, for which there is no model.
func (p inspector) readKindColumns(ctx context.Context, t *table) error {
	for _, c := range filter(t.columns, namesKind) {
		err := p.db.scan(ctx, &c.isKind, `SELECT count(*) <= %d OR avg(n) >= %d
			FROM (SELECT count(*) AS n FROM %s WHERE t.%s::text <> '' GROUP BY t.%[4]s) kinds`,
			maxTallied, minAgedRows, p.opts.sample(t), c.ident())
		if err != nil {
			return err
		}
	}
	return nil
}

func holdsKind(c *column) bool { return c.isKind }

func (p *planner) readSubjects(ctx context.Context, growing []*table) error {
	err := p.eachInAnyOrder(ctx, growing, func(ctx context.Context, p *planner, t *table) error {
		return p.inspector.tolerate(t, p.readSubject(ctx, t))
	})
	for _, t := range growing {
		if s := t.subject; s != nil && s.late {
			s.parent.lateChildren = append(s.parent.lateChildren, t)
		}
	}
	return err
}

// readSubject finds a table's subject, and the rules that hold between them.
func (p *planner) readSubject(ctx context.Context, t *table) error {
	f := t.subjectReference()
	if f == nil {
		return nil
	}

	s := &subject{foreignKey: f, kind: "''::text"}
	unique := slices.ContainsFunc(t.keys, func(k *key) bool {
		return slices.Equal(k.columns, f.columns) && k.predicate == ""
	})
	if unique {
		s.common, s.once = []string{""}, []string{""}
	} else if err := p.readKinds(ctx, t, s); err != nil {
		return err
	}

	t.subject = s
	return p.readLateness(ctx, t, s)
}

// readKinds finds the common kinds of children. All are of one kind, unless parents have several.
func (p *planner) readKinds(ctx context.Context, t *table, s *subject) error {
	read := func() error {
		return p.db.row(ctx, sqlFile("kinds"), s.kind, quote.Ident(s.columns[0]), t.from(), 1+t.n/inspectRows, s.parent.n,
			matchThreshold).Scan(&s.common, &s.once)
	}
	if t.n <= 2*s.parent.n {
		if err := read(); err != nil || len(s.once) > 0 {
			return err
		}
	}

	c := cmp.Or(find(t.columns, holdsKind), find(t.columns, t.holdsState))
	if c == nil {
		return nil
	}
	s.kind = "t." + c.ident() + "::text"
	return read()
}

// readLateness decides whether the copies of late children go to the heirs of their parents.
func (p *planner) readLateness(ctx context.Context, t *table, s *subject) error {
	parent := s.parent
	switch {
	case !t.created() || !parent.canAge() || s.asText || s.refColumns[0] != parent.primaryKey().name:
		return nil
	case !slices.Equal(t.shifts, parent.shifts) || parent.start.Sub(parent.oldest) < parent.end.Sub(parent.start)/5:
		return nil // too few parents are old enough to be models
	case parent.tenant || t.staggered || len(t.spans) > 0:
		return nil // other columns of the row depend on its parent
	case len(t.shifts) > maxFollowedPeriods && len(s.once) == 0:
		return nil
	}

	err := p.db.scan(ctx, &s.late, "SELECT coalesce(avg((%s <= %s)::integer) >= %g, false) FROM %s JOIN %s p ON %s WHERE %s",
		parent.time.at("p"), timestamp(t.start), minLateShare, p.opts.sample(t), parent.from(), s.on("p", "t"), t.inWindow())
	if s.late && (p.shape.secured || t.column(s.columns[0]).inView) {
		s.late = false
		p.report.note(t, CheckRule, "existing rows of %s get the same children again, instead of those of their new age, "+
			"because a policy or view may decide who sees them", parent.label())
	}
	return err
}

// followsHeirs reports whether a table's new rows refer to the heirs of their donors' subjects.
func (t *table) followsHeirs() bool { return t.ownedBySubject() && t.subject.late && t.shifts != nil }

func (t *table) ownedBySubject() bool {
	return t.subject != nil && slices.Contains(t.owners, t.subject.foreignKey)
}

// limitsKinds reports whether some rows must get exactly as many copies as their subjects.
func (t *table) limitsKinds() bool { return t.ownedBySubject() && len(t.subject.once) > 0 }

// isOnce returns the SQL condition that row t is of a kind that a parent has at most once.
func (s *subject) isOnce() string {
	return fmt.Sprintf("(t.%s IS NOT NULL AND %s IN (%s)) IS TRUE", quote.Ident(s.columns[0]), s.kind,
		quote.List(s.once, quote.Literal))
}

// joinHeir returns a join with one heir of the subject of a row, in the period with the given shift.
func (s *subject) joinHeir(row, shift, number string) string {
	return fmt.Sprintf(" LEFT JOIN %s heir ON heir.model = %s.%s AND heir.shift = %s AND heir.number = %s AND heir.related",
		s.parent.heirsName, row, quote.Ident(s.columns[0]), shift, number) + s.tagged(row)
}

// fitCount adjusts the number of new rows to what their subjects allow. Forecasts are made for each table alone, and
// may expect more invoices than orders. If the difference is large, the projection prevails.
func (p *planner) fitCount(ctx context.Context, t *table) error {
	if !t.limitsKinds() {
		return nil
	}
	candidates, _ := p.candidates(t)
	var fixed, free int64
	if err := p.db.row(ctx, `SELECT coalesce(sum(coalesce(owned, 1)) FILTER (WHERE needed), 0)::bigint,
		coalesce(sum(coalesce(owned, 1)) FILTER (WHERE NOT needed), 0)::bigint FROM (%s) c WHERE week >= 0`,
		candidates).Scan(&fixed, &free); err != nil {
		return err
	}

	fitting := min(max(t.m, fixed+free*4/5), fixed+free*5/4)
	change := max(fitting-t.m, t.m-fitting)
	switch {
	case change == 0:
	case t.expiresByAge && fitting > 0 && fitting <= t.target: // the survivors make up the difference
		t.m = fitting
	case t.subject.foreignKey == t.inheritance(),
		!p.opts.ExactTargets && fitting > 0 && float64(change) <= maxAdjustment*float64(t.target):
		t.m, t.countFollows = fitting, t.subject.parent
	}
	return nil
}

package generate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// subject describes the parent that a table's rows are about: the case of an event rather than its clerk. Only that
// parent's existing rows gain late children, and not through a polymorphic reference with several types or text keys.
type subject struct {
	*foreignKey
	kind   string   // SQL for the kind of row t
	common []string // the kinds that many parents have
	once   []string // those that a parent has at most once
	late   bool     // rows arrive for parents that are older than the window, and the copies go to their heirs

	isFinite bool // a parent gets its rows once, or only while it is young, like payments but unlike most orders
	settles  bool // the rows' amounts may have to match those of their parent; see holdBackSettlements
}

const (
	minLateShare = 0.01 // of the rows in the window
	maxRating    = 10   // integers up to this are ratings or positions rather than amounts
)

// subjectReference returns the reference to the largest parent if that grows, or nil.
func (t *table) subjectReference() (largest *foreignKey) {
	if f := t.inheritance(); f != nil && !f.frozen {
		return f
	}

	for _, f := range t.fks {
		if f.Tag != "" && (!f.OnlyTag || f.AsText) { // the subjects are in several tables, or have keys of another type
			return nil
		}
		mayBeSubject := f.parent != t && f.parent.holder != t && !t.PointsToChild(f.ForeignKey) && f.parent.Rows >= inspect.MinRows
		if mayBeSubject && (largest == nil || f.parent.Rows > largest.parent.Rows) {
			largest = f
		}
	}

	if largest == nil || largest.frozen || len(largest.Columns) > 1 {
		return nil
	}
	if slices.ContainsFunc(t.fks, func(f *foreignKey) bool { return f != largest && f.parent == largest.parent }) {
		return nil // the rows link two parents
	}
	return largest
}

func holdsKind(c *dataset.Column) bool { return c.IsKind }

func (p *planner) readSubjects(ctx context.Context, growing []*table) error {
	err := p.eachInAnyOrder(ctx, growing, func(ctx context.Context, p *planner, t *table) error {
		return p.db.Tolerate(t, p.readSubject(ctx, t))
	})
	if err != nil {
		return err
	}

	for _, t := range growing { // this reads the subjects of other tables, and cannot run in parallel
		if err := p.db.Tolerate(t, p.holdBackSettlements(ctx, t)); err != nil {
			return err
		}
		if s := t.subject; s != nil && s.late {
			s.parent.lateChildren = append(s.parent.lateChildren, t)
		}
	}
	return nil
}

// readSubject finds a table's subject, and the rules that hold between them.
func (p *planner) readSubject(ctx context.Context, t *table) error {
	f := t.subjectReference()
	if f == nil {
		return nil
	}

	s := &subject{foreignKey: f, kind: "''::text"}
	if t.IsUnique(f.Columns...) {
		s.common = []string{""}
		s.once = []string{""}
	} else if err := p.readKinds(ctx, t, s); err != nil {
		return err
	}

	t.subject = s
	return p.readLateness(ctx, t, s)
}

// readKinds finds the common kinds of children. All are of one kind, unless parents have several.
func (p *planner) readKinds(ctx context.Context, t *table, s *subject) error {
	step := t.parentStep(s.foreignKey)
	read := func() error {
		return p.db.Scan(ctx, quote.Fill(sqlFile("kinds"), quote.Fields{
			"kind":      s.kind,
			"reference": s.ColumnIdent(),
			"child":     t,
			"one_in":    step,
			"is_chosen": t.isChosen("t", s.Columns, step),
			"parents":   s.parent.Rows,
			"threshold": inspect.MatchThreshold,
		}), &s.common, &s.once)
	}
	if t.Rows <= 2*s.parent.Rows {
		if err := read(); err != nil || len(s.once) > 0 {
			return err
		}
	}

	c := cmp.Or(dataset.Find(t.Columns, holdsKind), dataset.Find(t.Columns, t.holdsState))
	if c == nil {
		return nil
	}
	s.kind = "t." + c.Ident() + "::text"
	return read()
}

// readLateness decides whether the copies of late children go to the heirs of their parents.
func (p *planner) readLateness(ctx context.Context, t *table, s *subject) error {
	parent := s.parent
	haveSameWindow := t.HasCreationTime() && parent.HasCreationTime() && t.shifts != nil && slices.Equal(t.shifts, parent.shifts)
	if !haveSameWindow || s.AsText {
		return nil
	}

	query := quote.Fill(sqlFile("lateness"), quote.Fields{
		"parent_created": parent.Time.At("p"),
		"created":        t.Time.At("t"),
		"start":          dataset.Timestamp(t.start),
		"youth":          dataset.Interval(max(t.end.Sub(t.start), t.end.Sub(parent.oldest)/2)),
		"min_share":      minLateShare,
		"threshold":      inspect.MatchThreshold,
		"sample":         t.Sample(),
		"parent":         parent,
		"refers":         s.On("p", "t"),
		"in_window":      t.inWindow(),
	})
	var isLate, isBrief bool
	if err := p.db.Scan(ctx, query, &isLate, &isBrief); err != nil || !isLate {
		return err
	}
	s.isFinite = isBrief || slices.Contains(s.once, "")
	if !t.mayGoToHeirs(s) {
		return nil
	}

	isTied, err := p.hasTiedReference(ctx, t, s)
	s.late = !isTied

	mayRevealRows := s.late && (p.schema.Secured || t.Column(s.Columns[0]).InView)
	if mayRevealRows {
		s.late = false
		consequence := "get the same children again, instead of those of their new age"
		if t.hasFewPerSubject() {
			consequence = "get no further children"
		}
		p.db.Reportf(t, fidelity.CheckRule, "existing rows of %s %s, because a policy or view may decide who sees them",
			parent.Label(), consequence)
	}
	return err
}

// mayGoToHeirs reports whether a table's subjects can have heirs, to which its rows can be moved.
func (t *table) mayGoToHeirs(s *subject) bool {
	parent := s.parent
	switch {
	case !parent.canAge() || s.RefColumns[0] != parent.PrimaryKey().Name:
		return false
	case parent.start.Sub(parent.oldest) < parent.end.Sub(parent.start)/5:
		return false // too few parents are old enough to be models
	case parent.tenant || t.staggered || len(t.spans) > 0:
		return false // other columns of the row depend on its parent
	}
	return len(t.shifts) <= maxFollowedPeriods || len(s.once) > 0
}

// hasTiedReference reports whether the rows of a subject agree in another reference, as the documents of a personal team
// have one author. That reference would not suit an heir, unless it is the tenant, which an heir shares with its model.
func (p *planner) hasTiedReference(ctx context.Context, t *table, s *subject) (bool, error) {
	for _, f := range t.fks {
		isTenant := f.parent.tenant && s.parent.refersTo(f.parent)
		if f == s.foreignKey || f.parent == t || f.parent.holder == t || f.parent.Rows < inspect.MinRows || isTenant {
			continue
		}
		isTied, err := p.db.Holds(ctx, quote.Fill(sqlFile("tied_reference"), quote.Fields{
			"table":     t,
			"subject":   s.ColumnIdent(),
			"other":     f.ColumnIdent(),
			"is_chosen": t.isChosen("t", s.Columns, t.parentStep(s.foreignKey)),
			"min_rows":  inspect.MinRows,
		}))
		if isTied || err != nil {
			return isTied, err
		}
	}
	return false, nil
}

// holdBackSettlements keeps rows such as payments and refunds away from existing parents. Their amounts suit another parent
// only if there is no amount that they could have to match: none in the parent, and none in its other relatives.
func (p *planner) holdBackSettlements(ctx context.Context, t *table) error {
	s := t.subject
	if s == nil || !s.isFinite {
		return nil
	}
	if found, err := p.hasAmount(ctx, t, t); err != nil || !found {
		return err
	}

	others := []*table{s.parent}
	for _, r := range p.schema.relativesOf(s.parent) {
		recurs := r.isLate && !r.child.subject.isFinite // such as a customer's visits
		if r.table != t && r.child != t && !recurs {
			others = appendMissing(others, r.table)
		}
	}
	for _, other := range others {
		found, err := p.hasAmount(ctx, other, t)
		if err != nil {
			return err
		}
		if found {
			s.settles = true
			s.late = false
			p.db.Reportf(t, fidelity.CheckRule, "existing rows of %s get no further children, because those of another row "+
				"would have the wrong amounts", s.parent.Label())
			return nil
		}
	}
	return nil
}

// holdsNumber reports whether a column holds numbers that are no keys.
func (t *table) holdsNumber(c *dataset.Column) bool {
	return (c.IsQuantity() || c.Is(types.Money)) && !t.InKey(c.Name) && t.reference(c.Name) == nil
}

// hasAmount reports whether a table has a number that varies, other than a key, kind, state or rating, or a summary of a child
// table.
func (p *planner) hasAmount(ctx context.Context, t, child *table) (bool, error) {
	var conditions []string
	for _, c := range t.Columns {
		isCode := c.IsKind || c.IsInteger() && t.namesState(c)
		isSummary := slices.ContainsFunc(t.Derived, func(d *dataset.Derived) bool {
			return d.Column == c && d.Child == child.Table && !d.Partial
		})
		if !t.holdsNumber(c) || isCode || isSummary {
			continue
		}
		condition := quote.Fill("min(t.{column}) < max(t.{column})", quote.Fields{"column": c})
		if c.IsInteger() {
			condition += quote.Fill(" AND (min(t.{column}) < -{max_rating} OR max(t.{column}) > {max_rating})",
				quote.Fields{"column": c, "max_rating": maxRating})
		}
		conditions = append(conditions, condition)
	}
	if len(conditions) == 0 {
		return false, nil
	}
	return p.db.Holds(ctx, fmt.Sprintf("SELECT (%s) IS TRUE FROM %s", strings.Join(conditions, " OR "), t.SmallSample()))
}

// hasFewPerSubject reports whether a subject gets only one or two rows in its life, so that a further one would be out of place.
func (t *table) hasFewPerSubject() bool {
	s := t.subject
	return s.isFinite && (len(s.once) > 0 || t.Rows <= 2*s.parent.Rows)
}

// mustSkipLateRows reports whether the donors with an old subject get no copies, because no heir can take them. A copy for the
// same subject would come too late, like a second refund of an order.
func (t *table) mustSkipLateRows() bool {
	return t.ownedBySubject() && (t.subject.settles || t.hasFewPerSubject()) && !t.followsHeirs()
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
	return fmt.Sprintf("(t.%s IS NOT NULL AND %s IN (%s)) IS TRUE", s.ColumnIdent(), s.kind,
		quote.List(s.once, quote.Literal))
}

// joinHeir returns a join with one heir of the subject of a row, in the period with the given shift.
func (s *subject) joinHeir(row, shift, number string) string {
	return fmt.Sprintf(" LEFT JOIN %s heir ON heir.model = %s.%s AND heir.shift = %s AND heir.number = %s AND heir.related",
		s.parent.heirsName, row, s.ColumnIdent(), shift, number) + s.Tagged(row)
}

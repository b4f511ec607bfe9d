package generate

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// subject describes the parent that a table's rows are about: the case of an event rather than its clerk.
type subject struct {
	*foreignKey
	kind   string   // SQL for the kind of row t
	common []string // the kinds that many parents have
	once   []string // those that a parent has at most once, or a fixed number of times
	late   bool     // rows arrive for parents that are older than the window, and the copies go to their heirs
}

const (
	minLateShare = 0.01 // of the rows in the window
	// maxAdjustment is the share of a table's projected rows by which it may deviate in order to keep a rule.
	maxAdjustment = 0.1
)

// followPolymorphicParents grows a table that has rows for all of its parents, such as a search index. The forecast
// does not know these references.
func (t *table) followPolymorphicParents() {
	var parents, added int64
	for _, f := range dataset.Filter(t.fks, func(f *foreignKey) bool { return f.Tag != "" }) {
		parents += f.parent.Rows
		added += f.parent.NewRows
	}
	if added > 0 && ratio(t.Rows, parents) >= inspect.MatchThreshold {
		t.NewRows = int64(ratio(t.Rows, parents) * float64(added))
		t.CountFollows = dataset.Find(t.fks,
			func(f *foreignKey) bool { return f.Tag != "" && f.parent.NewRows > 0 }).parent.Table
	}
}

// subjectReference returns the reference to the largest parent if that grows, or nil.
func (t *table) subjectReference() (largest *foreignKey) {
	if f := t.inheritance(); f != nil && !f.frozen {
		return f
	}

	for _, f := range t.fks {
		if f.Tag != "" && (!f.OnlyTag || f.AsText) { // the subjects are in several tables, or have keys of another type
			return nil
		}
		if f.parent != t && !t.PointsToChild(f.ForeignKey) && f.parent.Rows >= inspect.MinRows && (largest == nil || f.parent.Rows > largest.parent.Rows) {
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
		return slices.Equal(k.Columns, f.Columns) && k.Predicate == ""
	})
	isFixed, err := p.hasFixedFamilies(ctx, t, f)
	if err != nil {
		return err
	}
	if unique || isFixed {
		s.common = []string{""}
		s.once = []string{""}
	} else if err := p.readKinds(ctx, t, s); err != nil {
		return err
	}

	t.subject = s
	return p.readLateness(ctx, t, s)
}

// hasFixedFamilies reports whether each parent gets the same number of rows at once, as a feature gets one for each
// environment. Such rows are copied exactly as often as their parent.
func (p *planner) hasFixedFamilies(ctx context.Context, t *table, f *foreignKey) (isFixed bool, err error) {
	size := ratio(t.Rows, f.parent.Rows)
	if size < 1.5 || math.Abs(size-math.Round(size)) > 0.1 {
		return false, nil
	}

	created := "NULL::timestamptz"
	if t.HasCreationTime() {
		created = t.Time.At("t")
	}
	err = p.db.Scan(ctx, quote.Fill(sqlFile("fixed_family"), quote.Fields{
		"created":   created,
		"child":     t,
		"reference": f.ColumnIdent(),
		"is_chosen": t.isChosen("t", f.Columns, t.parentStep(f)),
		"min_rows":  inspect.MinRows,
		"threshold": inspect.MatchThreshold,
	}), &isFixed)
	return isFixed, err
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
	switch {
	case !t.HasCreationTime() || !parent.canAge() || s.AsText || s.RefColumns[0] != parent.PrimaryKey().Name:
		return nil
	case !slices.Equal(t.shifts, parent.shifts) || parent.start.Sub(parent.oldest) < parent.end.Sub(parent.start)/5:
		return nil // too few parents are old enough to be models
	case parent.tenant || t.staggered || len(t.spans) > 0:
		return nil // other columns of the row depend on its parent
	case len(t.shifts) > maxFollowedPeriods && len(s.once) == 0:
		return nil
	}

	query := quote.Fill("SELECT coalesce(avg(({parent_created} <= {start})::integer) >= {min_share}, false) "+
		"FROM {sample} JOIN {parent} p ON {refers} WHERE {in_window}", quote.Fields{
		"parent_created": parent.Time.At("p"),
		"start":          dataset.Timestamp(t.start),
		"min_share":      minLateShare,
		"sample":         t.Sample(),
		"parent":         parent,
		"refers":         s.On("p", "t"),
		"in_window":      t.inWindow(),
	})
	err := p.db.Scan(ctx, query, &s.late)
	if s.late && (p.schema.Secured || t.Column(s.Columns[0]).InView) {
		s.late = false
		p.db.Reportf(t, fidelity.CheckRule,
			"existing rows of %s get the same children again, instead of those of their new age, "+
				"because a policy or view may decide who sees them", parent.Label())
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
	return fmt.Sprintf("(t.%s IS NOT NULL AND %s IN (%s)) IS TRUE", s.ColumnIdent(), s.kind,
		quote.List(s.once, quote.Literal))
}

// joinHeir returns a join with one heir of the subject of a row, in the period with the given shift.
func (s *subject) joinHeir(row, shift, number string) string {
	return fmt.Sprintf(" LEFT JOIN %s heir ON heir.model = %s.%s AND heir.shift = %s AND heir.number = %s AND heir.related",
		s.parent.heirsName, row, s.ColumnIdent(), shift, number) + s.Tagged(row)
}

// fitCount adjusts the number of new rows to what their subjects allow. Forecasts are made for each table alone, and
// may expect more invoices than orders. If the difference is large, the projection prevails.
func (p *planner) fitCount(ctx context.Context, t *table) error {
	if !t.limitsKinds() {
		return nil
	}

	candidates, _ := p.candidates(t)
	query := quote.Fill(`SELECT coalesce(sum(coalesce(owned, 1)) FILTER (WHERE needed), 0)::bigint,
		coalesce(sum(coalesce(owned, 1)) FILTER (WHERE NOT needed), 0)::bigint FROM ({candidates}) c WHERE week >= 0`,
		quote.Fields{"candidates": candidates})
	var fixed, free int64
	if err := p.db.Scan(ctx, query, &fixed, &free); err != nil {
		return err
	}

	fitting := min(max(t.NewRows, fixed+free*4/5), fixed+free*5/4)
	change := max(fitting-t.NewRows, t.NewRows-fitting)
	switch {
	case change == 0:
	case t.expiresByAge && fitting > 0 && fitting <= t.Target: // the survivors make up the difference
		t.NewRows = fitting
	case t.subject.foreignKey == t.inheritance(),
		!p.opts.ExactTargets && fitting > 0 && float64(change) <= maxAdjustment*float64(t.Target):
		t.NewRows = fitting
		t.CountFollows = t.subject.parent.Table
	}
	return nil
}

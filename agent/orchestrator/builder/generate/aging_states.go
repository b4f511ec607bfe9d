package generate

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// stateColumn is a status that changes as rows age.
type stateColumn struct {
	*dataset.Column
	lifecycle

	blocked          map[stateChange]string // the changes that something cannot follow, with its name
	needChildren     []stateChange          // the changes for which a row must get the late children of its model
	requiredChildren []*table               // the tables in which all rows of some state have a child
	isReported       bool                   // see reportKeptState
}

// readStateColumn reads the states of a sample. A column with too many values has no lifecycle.
func (p *planner) readStateColumn(ctx context.Context, t *table, c *dataset.Column) (*stateColumn, error) {
	lastChange := t.Time.At("t")
	for _, other := range dataset.Filter(t.Columns, func(other *dataset.Column) bool { return other.Past }) {
		lastChange += ", " + other.At("t")
	}
	query := quote.Fill(`SELECT t.{column}::text, greatest({last_change}) > {created} + interval '1 day' FROM {sample}
		WHERE isfinite({created}) AND t.{column} IS NOT NULL ORDER BY {created} DESC, hashtid(t.ctid), 1`,
		quote.Fields{"column": c, "last_change": lastChange, "created": t.Time.At("t"), "sample": t.Sample()})

	var sample, distinct []string
	var state string
	var hasChangedLater bool
	votes := map[string]int{} // the rows that have changed later, less the others
	err := p.db.EachRow(ctx, query, []any{&state, &hasChangedLater}, func() {
		if len(distinct) > inspect.MaxKinds {
			return
		}
		if !slices.Contains(distinct, state) {
			distinct = append(distinct, state)
		}
		sample = append(sample, state)
		if hasChangedLater {
			votes[state]++
		} else {
			votes[state]--
		}
	})
	if err != nil || len(distinct) > inspect.MaxKinds {
		return &stateColumn{Column: c}, err
	}

	isReachedLater := func(state string) bool { return votes[state] > 0 }
	return &stateColumn{Column: c, lifecycle: newLifecycle(sample, isReachedLater), blocked: map[stateChange]string{}}, nil
}

// readTraits finds the columns that are set or true only in some states, such as a tracking number. It returns SQL for the
// value that each column's trait should have in the state of the row t. A column that must not change blocks the changes of
// state that it would have to follow.
func (p *planner) readTraits(ctx context.Context, t *table, l life) (map[*dataset.Column]string, error) {
	columns := dataset.Filter(t.Columns, func(c *dataset.Column) bool {
		isKnown := l.isState(c) || c == t.Time || slices.Contains(l.touches, c) || !t.hasOwnValues(c)
		return c.Trait("t") != "" && !isKnown && !c.Generated
	})
	var conditions []string
	for _, c := range columns {
		conditions = append(conditions, c.Trait("t"))
	}
	found, err := inspect.ReadStateTraits(ctx, p.db, l.state.Column, t.Sample(), conditions)
	if err != nil {
		return nil, err
	}

	traits := map[*dataset.Column]string{}
	for i, c := range columns {
		if canFollow := !c.InView && !t.InPredicate(c) && (t.Updatable(c) || t.mayInheritParent(c)); canFollow {
			traits[c] = found.Expected(i)
			continue
		}
		for _, change := range l.state.allPairs() {
			if gains, loses := found.Demands(i, change.from, change.to); gains || loses {
				l.state.blocked[change] = c.Name
			}
		}
	}
	return traits, nil
}

// readRequiredChildren finds the changes of state that would need other children than a row has. For example, every shipped
// order has a parcel, and no open one. An existing row can gain only late children, and loses none.
func (p *planner) readRequiredChildren(ctx context.Context, t *table, states []*stateColumn) error {
	for child, f := range p.schema.referencesTo(t) {
		if !inspect.MayDependOnState(child.Table, f.ForeignKey) {
			continue
		}

		from := t.Sample() + inspect.JoinChildren(t.Sample(), child.Table, f.ForeignKey)
		var found []inspect.StateTraits
		for _, s := range states {
			traits, err := inspect.ReadStateTraits(ctx, p.db, s.Column, from, []string{inspect.HasChildren})
			if err != nil {
				return err
			}
			found = append(found, traits)
		}

		isExplained := slices.ContainsFunc(found, func(traits inspect.StateTraits) bool { return traits.HasNoExceptions(0) })
		isSubject := child.subject != nil && child.subject.foreignKey == f
		isLate := isSubject && slices.Contains(t.lateChildren, child)
		for i, s := range states {
			found[i].ExplainsExceptions = isExplained
			s.recordDemands(child, found[i], isLate, isSubject && child.subject.hasAmount)
		}
	}
	return nil
}

// recordDemands records which changes of state need a row in a child table, or forbid it.
func (s *stateColumn) recordDemands(child *table, traits inspect.StateTraits, isLate, hasAmount bool) {
	for _, change := range s.allPairs() {
		gains, loses := traits.Demands(0, change.from, change.to)
		if gains && !slices.Contains(s.requiredChildren, child) {
			s.requiredChildren = append(s.requiredChildren, child)
		}
		if loses || gains && !isLate {
			s.blocked[change] = "rows in " + child.Label()
		} else if gains {
			s.needChildren = append(s.needChildren, change)
		}
	}

	// Any change may depend on the sum of such children, as when the last installment settles an invoice.
	if hasAmount && slices.Contains(s.requiredChildren, child) {
		for _, change := range s.allPairs() {
			s.blocked[change] = "rows in " + child.Label()
		}
	}
}

// dropBlockedChanges removes the changes that cannot be made, and reports why rows stay in a state that they should leave.
func (p *planner) dropBlockedChanges(t *table, s *stateColumn) {
	isBlocked := func(change stateChange) bool { return s.blocked[change] != "" }
	hasNoChange := func(state string) bool {
		return !slices.ContainsFunc(s.changes, func(change stateChange) bool { return change.from == state })
	}

	if i := slices.IndexFunc(s.changes, isBlocked); i >= 0 {
		p.reportKeptState(t, s, "their "+s.blocked[s.changes[i]]+" could not follow a change")
	} else if slices.ContainsFunc(s.transient, hasNoChange) {
		p.reportKeptState(t, s, "the rows do not show which state comes next")
	}
	s.changes = slices.DeleteFunc(s.changes, isBlocked)
}

// dropModelsOfOtherTenants leaves a row as it is if its new state would need the children of a model in another tenant.
func (p *planner) dropModelsOfOtherTenants(ctx context.Context, t *table, s *stateColumn, models string) error {
	if s == nil || len(s.needChildren) == 0 {
		return nil
	}
	tag, err := p.db.Exec(ctx, fmt.Sprintf("DELETE FROM %s WHERE NOT related AND %s", models,
		s.isAmong(s.needChildren, "progress", "model_progress")))
	if tag.RowsAffected() > 0 {
		p.reportKeptState(t, s, "the children that a change needs cannot be copied from another tenant")
	}
	return err
}

// reportInferredChanges says that the change history does not confirm the changes. It names no state, because every reader
// sees the report.
func (p *planner) reportInferredChanges(t *table, l life) {
	if l.state == nil || l.knowsPast || len(l.state.changes) == 0 {
		return
	}
	p.db.Reportf(t, fidelity.CheckDerived, "existing rows change their %s as the ages of today's rows suggest; "+
		"if a state was renamed, they go back to its old name", l.state.Name)
}

// reportKeptState reports the first reason for each column.
func (p *planner) reportKeptState(t *table, s *stateColumn, reason string) {
	if !s.isReported {
		p.db.Reportf(t, fidelity.CheckRule, "some existing rows keep their %s, because %s", s.Name, reason)
	}
	s.isReported = true
}

func (s *stateColumn) blockedChanges() []stateChange {
	return dataset.Filter(s.allPairs(), func(change stateChange) bool { return s.blocked[change] != "" })
}

// position returns SQL for the position of a row's state among the states, or 0.
func (s *stateColumn) position(row string) string {
	return fmt.Sprintf("coalesce(array_position(ARRAY[%s], %s.%s::text), 0)", quote.List(s.states, quote.Literal), row, s.Ident())
}

// isAmong returns the SQL condition that two positions of states are those of one of the changes.
func (s *stateColumn) isAmong(changes []stateChange, from, to string) string {
	if len(changes) == 0 {
		return "false"
	}
	pairs := quote.List(changes, func(c stateChange) string {
		return fmt.Sprintf("(%d, %d)", slices.Index(s.states, c.from)+1, slices.Index(s.states, c.to)+1)
	})
	return fmt.Sprintf("(%s, %s) IN (%s)", from, to, pairs)
}

// phase returns SQL that is equal for two rows t if one of them may be in a later stage of the other's life.
func (s *stateColumn) phase() string {
	state := "t." + s.Ident() + "::text"
	changing := s.changingStates()
	if len(changing) == 0 {
		return state
	}
	return fmt.Sprintf("CASE WHEN %s IN (%s) THEN %s ELSE %s END", state, quote.List(changing, quote.Literal),
		quote.Literal(changing[0]), state)
}

// mayTakeModel returns the SQL condition that the heir h may take the state of the model m; see models.sql.
func (l life) mayTakeModel() string {
	s := l.state
	switch {
	case s == nil:
		return "true"
	case l.knowsPast: // the model has made this very change
		return "NOT " + s.isAmong(s.blockedChanges(), "h.progress", "m.progress")
	}
	return "h.progress = m.progress OR " + s.isAmong(s.changes, "h.progress", "m.progress")
}

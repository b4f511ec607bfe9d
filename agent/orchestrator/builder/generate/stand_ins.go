package generate

import (
	"cmp"
	"context"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/sql/quote"
)

// parentPlan returns the support table in which a row finds the copies of its parent.
func (f *foreignKey) parentPlan() string { return cmp.Or(f.standIns, f.parent.planName) }

// isYoungerThanSubject reports whether a table's window is shorter than its subject's, and so has more periods.
func (t *table) isYoungerThanSubject() bool {
	s := t.subject
	return s != nil && s.parent.dated && len(t.shifts) > s.parent.periods && t.until.Equal(s.parent.until)
}

// planStandIns links a table that is younger than its subject to new parents in the periods that the subject's plan
// lacks. In such a period, each donor of the subject stands in for the new parents that have its age.
func (p *planner) planStandIns(ctx context.Context, t *table) error {
	if !t.ownedBySubject() || !t.isYoungerThanSubject() {
		return nil
	}
	f := t.subject.foreignKey
	if p.schema.Secured || t.Column(f.Columns[0]).InView || t.mayShareTenant(f) {
		p.db.Reportf(t, fidelity.CheckRule, "the table is too young to give children to all new rows of %s, "+
			"because another parent may belong to another tenant or be visible to other users", f.parent.Label())
		return nil
	}

	f.standIns = t.planName + "_parents"
	return p.db.Run(ctx, quote.Fill(sqlFile("stand_ins"), quote.Fields{
		"stand_ins": f.standIns,
		"plan":      f.parent.planName,
		"period":    f.parent.periods,
		"shifts":    quote.List(t.shifts, dataset.Interval),
		"oldest":    dataset.Timestamp(t.start.Add(-t.end.Sub(t.start))),
		"since":     dataset.Timestamp(t.since),
		"keys":      f.parent.exposedList(f.parent.exposed),
	}))
}

// stageParentsOfStandIns makes a row read its new parent's key if it cannot compute that from a stand-in's.
func (t *table) stageParentsOfStandIns() {
	for _, f := range dataset.Filter(t.fks, func(f *foreignKey) bool { return f.standIns != "" }) {
		if key := f.parent.unique[f.RefColumns[0]]; key != nil && key.dependsOnDonor() {
			f.parent.staged = true
		}
	}
}

// mayShareTenant reports whether a row's other columns may have to agree with its parent in f: they name a tenant, or
// refer to a table that is related to that parent's.
func (t *table) mayShareTenant(f *foreignKey) bool {
	isRelated := func(g *foreignKey) bool {
		return g.parent == f.parent || slices.ContainsFunc(f.parent.fks, func(h *foreignKey) bool { return h.parent == g.parent })
	}
	for _, g := range t.fks {
		if g != f && (g.parent.tenant || g.parent == t || slices.ContainsFunc(g.parent.fks, isRelated)) {
			return true
		}
	}
	return slices.ContainsFunc(t.Columns, func(c *dataset.Column) bool {
		return c.Name != f.Columns[0] && namesTenant(c) && f.parent.Column(c.Name) != nil
	})
}

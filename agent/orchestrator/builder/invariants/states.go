package invariants

import (
	"context"
	"fmt"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// stateRules returns the rules that tie a table's state to its other columns and to its children, such as that a paid order
// has a payment. Aging changes the state, and can break them.
func stateRules(ctx context.Context, db *dataset.Session, sh *dataset.Schema, t *dataset.Table) ([]*group, error) {
	if t.State == nil {
		return nil, nil
	}

	own := &group{table: t}
	for _, c := range dataset.Filter(t.Columns, func(c *dataset.Column) bool { return c != t.State && c.Trait("t") != "" }) {
		own.rules = append(own.rules, &rule{holds: c.Trait("t"), text: "agrees with " + c.Name})
	}
	groups := []*group{own}
	for child, f := range sh.ReferencesTo(t) {
		if child.Rows < inspect.MinRows || child.Sampled || child.PointsToChild(f) || child.Expires() {
			continue
		}
		joins := quote.Fill(` LEFT JOIN (SELECT DISTINCT {reference}, true AS "fs$exists" FROM {child} c
			WHERE EXISTS (SELECT FROM {sample} WHERE {refers})) c ON {refers_untagged}`, quote.Fields{
			"reference":       dataset.ColumnList("c", f.Columns),
			"child":           child,
			"sample":          t.SmallSample(),
			"refers":          f.On("t", "c"),
			"refers_untagged": f.Untagged().On("t", "c"),
		})
		groups = append(groups, &group{table: t, related: []*dataset.Table{child}, joins: joins,
			rules: []*rule{{holds: `c."fs$exists" IS NOT NULL`, text: "tells whether the row has rows in " + child.Label()}}})
	}

	for _, g := range groups {
		if err := g.tieToState(ctx, db); err != nil {
			return nil, err
		}
	}
	return groups, nil
}

// tieToState turns each rule's condition into the rule that it has the value that it has today in the row's state.
func (g *group) tieToState(ctx context.Context, db *dataset.Session) error {
	conditions := make([]string, len(g.rules))
	for i, r := range g.rules {
		conditions[i] = r.holds
	}
	expected, err := inspect.ReadTraitsOfStates(ctx, db, g.table.State, g.sample(), conditions)
	if err != nil {
		return err
	}

	var tied []*rule
	for i, r := range g.rules {
		if expected[i] != "" {
			holds := fmt.Sprintf("(%s) = %s", r.holds, expected[i])
			tied = append(tied, &rule{column: g.table.State, text: r.text, holds: holds, isAged: true})
		}
	}
	g.rules = tied
	return nil
}

package generate

import (
	"context"
	"fmt"
	"math"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/keyform"
	"foreshadow/sql/quote"
)

// stepped reports whether a table has the columns of a django-treebeard materialized path: a path of fixed-width steps,
// depth and numchild.
func (t *table) stepped(path *dataset.Column) bool {
	depth := t.Column("depth")
	children := t.Column("numchild")
	return path.IsText() && path.BaseName != "ltree" && depth != nil && numeric(depth) && children != nil &&
		numeric(children)
}

// readSteps plans paths in which a new row keeps the donor's parent and gets a new last step, above all existing ones.
func (p keyPlanner) readSteps(ctx context.Context, t *table, f *uniqueValues) error {
	if !t.stepped(f.column) {
		return nil
	}

	query := quote.Fill(sqlFile("steps"), quote.Fields{"path": f.column, "table": t})
	var step int
	var last int64
	if err := p.db.Scan(ctx, query, &step, &last); err != nil {
		return fmt.Errorf("read steps of %s: %w", f.column.Name, err)
	}
	if step > 0 && float64(last+t.NewRows) < math.Pow(36, float64(step)) {
		f.step = step
		f.base = last
		f.form = keyform.Form{}
	}
	return nil
}

// CountChildren recomputes numchild in django-treebeard trees.
func (g *Generator) CountChildren(ctx context.Context) error {
	for _, t := range g.schema.tables {
		for _, f := range t.unique {
			if !t.Grown || f.step == 0 {
				continue
			}
			statement := quote.Fill(sqlFile("count_children"), quote.Fields{"path": f.column, "table": t, "step": f.step})
			if err := g.db.Run(ctx, statement); err != nil {
				return fmt.Errorf("count children in %s: %w", t.Label(), err)
			}
		}
	}
	return nil
}

var nestedNames = [][2]string{{"lft", "rgt"}, {"lft", "rght"}, {"_lft", "_rgt"}, {"left", "right"},
	{"left_key", "right_key"}}

// NumberNested renumbers nested sets, because each new row shifts the bounds of its neighbors. It runs after the last
// point at which new rows can be rolled back.
func (g *Generator) NumberNested(ctx context.Context) error {
	for _, t := range g.schema.tables {
		up := t.treeReference()
		if !t.Grown || up == nil {
			continue
		}
		for _, names := range nestedNames {
			left := t.Column(names[0])
			right := t.Column(names[1])
			if left == nil || right == nil || !numeric(left) || !numeric(right) {
				continue
			}
			query := quote.Fill(sqlFile("nested"), quote.Fields{
				"left":      left,
				"right":     right,
				"reference": up.ColumnIdent(),
				"key":       up.KeyIdent(),
				"table":     t,
				"is_new":    t.IsNew("c"),
			})
			var nested bool
			if err := g.db.Scan(ctx, query, &nested); err != nil {
				return fmt.Errorf("read nested sets of %s: %w", t.Label(), err)
			}
			if !nested {
				continue
			}
			statement := quote.Fill(sqlFile("number_nested"), quote.Fields{
				"left":      left,
				"right":     right,
				"reference": up.ColumnIdent(),
				"key":       up.KeyIdent(),
				"table":     t,
			})
			if err := g.db.Run(ctx, statement); err != nil {
				return fmt.Errorf("number nested sets of %s: %w", t.Label(), err)
			}
		}
	}
	return nil
}

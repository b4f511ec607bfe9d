package seed

import (
	"context"
	"fmt"
	"math"
)

// stepped reports whether a table has the columns of a django-treebeard materialized path: a path of fixed-width steps,
// depth and numchild.
func (t *table) stepped(path *column) bool {
	depth, children := t.column("depth"), t.column("numchild")
	return textual(path) && path.baseName != "ltree" && depth != nil && numeric(depth) && children != nil &&
		numeric(children)
}

// readSteps plans paths in which a new row keeps the donor's parent and gets a new last step, above all existing ones.
func (p inspector) readSteps(ctx context.Context, t *table, f *fresh) error {
	if !t.stepped(f.column) {
		return nil
	}
	var step int
	var last int64
	err := p.db.row(ctx, sqlFile("steps"), f.column.ident(), t.from()).Scan(&step, &last)
	if err != nil {
		return fmt.Errorf("read steps of %s: %w", f.column.name, err)
	}
	if step > 0 && float64(last+t.m) < math.Pow(36, float64(step)) {
		f.step, f.base, f.random = step, last, false
	}
	return nil
}

func (p *validator) countChildren(ctx context.Context) error {
	for _, t := range p.shape.tables {
		for _, f := range t.fresh {
			if !t.grown || f.step == 0 {
				continue
			}
			if err := p.db.execf(ctx, sqlFile("count_children"), f.column.ident(), t.from(), f.step); err != nil {
				return fmt.Errorf("count children in %s: %w", t.label(), err)
			}
		}
	}
	return nil
}

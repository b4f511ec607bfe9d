package generate

import (
	"context"
	"fmt"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// joinCurrent returns joins, and conditions with a leading OR, that find the donors t to which their owners refer.
// Thinning should keep those.
func (t *table) joinCurrent() (joins, conditions string) {
	for i, owner := range t.owners {
		for j, f := range dataset.Filter(owner.parent.fks, func(f *foreignKey) bool { return f.parent == t && f.IsPlain() }) {
			alias := fmt.Sprintf("current_%d_%d", i, j)
			column := f.ColumnIdent()
			joins += fmt.Sprintf(" LEFT JOIN (SELECT DISTINCT %s FROM %s) %s ON %s", column, owner.parent, alias,
				f.On("t", alias))
			conditions += fmt.Sprintf(" OR o%d.r IS NOT NULL AND %s.%s IS NOT NULL", i, alias, column)
		}
	}
	return joins, conditions
}

// LinkRevisions repairs the rows that refer to one of their children, as a page does to its current revision. The
// tables are scaled separately, so the page's copy may refer to a revision of another page.
func (g *Generator) LinkRevisions(ctx context.Context) error {
	for _, t := range g.schema.tables {
		for child, owner := range g.schema.referencesTo(t) {
			if !child.Grown || len(owner.Columns) > 1 {
				continue
			}
			for _, current := range dataset.Filter(t.fks,
				func(f *foreignKey) bool { return f.parent == child && t.PointsToChild(f.ForeignKey) }) {
				err := g.linkRevision(ctx, current, owner)
				if dataset.CausedByRow(err) {
					g.db.Reportf(t, fidelity.CheckRule, "%s may not match its row: %s", current.Columns[0], dataset.Reason(err))
				} else if err != nil {
					return fmt.Errorf("link %s to %s: %w", t.Label(), child.Label(), err)
				}
			}
		}
	}
	return nil
}

func (g *Generator) linkRevision(ctx context.Context, current, owner *foreignKey) error {
	t := owner.parent
	child := current.parent
	c := t.Column(current.Columns[0])
	joined := fmt.Sprintf("%s t JOIN %s c ON %s", t, child, current.On("c", "t"))
	isRule := func(condition string) (holds bool, err error) {
		err = g.db.Scanf(ctx, &holds, "SELECT (avg(((%s) IS TRUE)::integer) >= %g) IS TRUE FROM %s WHERE NOT %s",
			condition, inspect.MatchThreshold, joined, t.IsNew("t"))
		return holds, err
	}

	owns := owner.On("t", "c")
	if holds, err := isRule(owns); err != nil || !holds {
		return err
	}

	if err := g.linkRevisionTexts(ctx, t, child, owns, isRule); err != nil {
		return err
	}
	if g.schema.Secured || c.InView || c.Generated { // the other revision may be a hidden draft
		return nil
	}
	return g.pointToOwnChildren(ctx, current, owner)
}

// readPointerTargets reports whether the reference current leads to the oldest child in the real rows, or to the newest.
func (g *Generator) readPointerTargets(ctx context.Context, current, owner *foreignKey) (isOldest, isNewest bool, err error) {
	order := current.parent.ageOrder("c")
	err = g.db.Scan(ctx, quote.Fill(sqlFile("pointer_targets"), quote.Fields{
		"sample":       owner.parent.SmallSample(),
		"key":          owner.KeyIdent(),
		"reference":    current.ColumnIdent(),
		"child":        current.parent,
		"child_key":    current.KeyIdent(),
		"owns":         owner.On("t", "c"),
		"is_new":       owner.parent.IsNew("t"),
		"child_is_new": current.parent.IsNew("c"),
		"age_order":    order[0],
		"oldest_first": strings.Join(order, ", "),
		"threshold":    inspect.MatchThreshold,
		"min_rows":     inspect.MinRows / 2,
	}), &isOldest, &isNewest)
	return isOldest, isNewest && !isOldest, err
}

// pointToOwnChildren corrects the reference current, or clears it if the row has no children.
func (g *Generator) pointToOwnChildren(ctx context.Context, current, owner *foreignKey) error {
	isOldest, isNewest, err := g.readPointerTargets(ctx, current, owner)
	if err != nil {
		return err
	}

	t := owner.parent
	child := current.parent
	order := child.ageOrder("c")
	preferredFirst := strings.Join(order, " DESC NULLS LAST, ") + " DESC"
	if isOldest {
		preferredFirst = strings.Join(order, ", ")
	}
	err = g.db.Run(ctx, quote.Fill(sqlFile("link_revision"), quote.Fields{
		"table":           t,
		"key":             owner.KeyIdent(),
		"reference":       current.ColumnIdent(),
		"child":           child,
		"child_key":       current.KeyIdent(),
		"owns":            owner.On("t", "c"),
		"is_new":          t.IsNew("t"),
		"child_is_new":    child.IsNew("c"),
		"age_order":       order[0],
		"preferred_first": preferredFirst,
		"is_newest":       isNewest,
	}))
	if err != nil || t.Column(current.Columns[0]).NotNull {
		return err
	}

	return g.db.Run(ctx, quote.Fill(`UPDATE {table} t SET {reference} = NULL WHERE {is_new}
		AND t.{reference}::text NOT IN ('0', '') AND NOT EXISTS (SELECT FROM {child} c WHERE {owns})`, quote.Fields{
		"table":     t,
		"reference": current.ColumnIdent(),
		"is_new":    t.IsNew("t"),
		"child":     child,
		"owns":      owner.On("t", "c"),
	}))
}

// ageOrder returns expressions that rise from old rows to new ones, the most reliable first. There is at least one.
func (t *table) ageOrder(row string) (order []string) {
	if t.HasCreationTime() {
		order = append(order, t.Time.At(row))
	}
	if k := t.PrimaryKey(); k != nil && k.IsInteger() {
		order = append(order, row+"."+k.Ident())
	}
	for _, c := range dataset.Filter(t.Columns, func(c *dataset.Column) bool { return c.Past && c != t.Time }) {
		order = append(order, c.At(row))
	}
	return append(order, row+".ctid")
}

// linkRevisionTexts updates the page's unique texts in its revisions, which could not be published with the donor's.
func (g *Generator) linkRevisionTexts(ctx context.Context, t, child *table, owns string,
	isRule func(string) (bool, error)) error {
	for _, document := range dataset.Filter(child.Columns,
		func(c *dataset.Column) bool { return c.BaseName == "jsonb" && child.Updatable(c) }) {
		for _, text := range dataset.Filter(t.Columns,
			func(c *dataset.Column) bool { return c.IsText() && t.unique[c.Name] != nil }) {
			name := quote.Literal(text.Name)
			holds, err := isRule(fmt.Sprintf("c.%s -> %s = to_jsonb(t.%s)", document, name, text))
			if holds && !g.schema.Secured {
				statement := quote.Fill(`UPDATE {child} c SET {document} = c.{document} || jsonb_build_object({member},
					t.{text}) FROM {table} t WHERE {owns} AND {is_new} AND c.{document} -> {member} <> to_jsonb(t.{text})`,
					quote.Fields{
						"child":    child,
						"document": document,
						"member":   name,
						"text":     text,
						"table":    t,
						"owns":     owns,
						"is_new":   t.IsNew("t"),
					})
				err = g.db.Run(ctx, statement)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

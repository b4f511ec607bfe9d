package generate

import (
	"context"
	"fmt"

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

// LinkRevisions repairs new rows in pairs of tables that refer to each other, as a page and its current revision do.
// The tables are scaled separately, so the page's copy may refer to a revision of another page.
func (g *Generator) LinkRevisions(ctx context.Context) error {
	for _, t := range g.schema.tables {
		for child, owner := range g.schema.referencesTo(t) {
			if !t.Grown || !child.Grown || child.Rows <= t.Rows || len(owner.Columns) > 1 {
				continue
			}
			for _, current := range dataset.Filter(t.fks,
				func(f *foreignKey) bool { return f.parent == child && f.IsPlain() }) {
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
	key := current.KeyIdent()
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

	if !g.schema.Secured && !c.InView && !c.Generated { // the other revision may be a hidden draft
		statement := quote.Fill(sqlFile("link_revision"), quote.Fields{
			"table":     t,
			"reference": c,
			"child":     child,
			"child_key": key,
			"key":       owner.KeyIdent(),
			"owns":      owns,
			"is_new":    t.IsNew("t"),
		})
		if err := g.db.Run(ctx, statement); err != nil {
			return err
		}
	}

	var wrong int64
	if err := g.db.Scanf(ctx, &wrong, "SELECT count(*) FROM %s WHERE %s AND NOT (%s)", joined, t.IsNew("t"),
		owns); err != nil {
		return err
	}
	if wrong > 0 {
		g.db.Reportf(t, fidelity.CheckRule, "in %d new rows, %s refers to a child of another row", wrong, c.Name)
	}

	return g.linkRevisionTexts(ctx, t, child, owns, isRule)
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

package seed

import (
	"context"
	"fmt"

	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
)

// joinCurrent returns joins, and conditions with a leading OR, that find the donors t to which their owners refer.
// Thinning should keep those.
func (t *table) joinCurrent() (joins, conditions string) {
	for i, owner := range t.owners {
		for j, f := range filter(owner.parent.fks, func(f *foreignKey) bool { return f.parent == t && f.isPlain() }) {
			alias, column := fmt.Sprintf("current_%d_%d", i, j), quote.Ident(f.columns[0])
			joins += fmt.Sprintf(" LEFT JOIN (SELECT DISTINCT %s FROM %s) %s ON %s", column, owner.parent.from(), alias,
				f.on("t", alias))
			conditions += fmt.Sprintf(" OR o%d.r IS NOT NULL AND %s.%s IS NOT NULL", i, alias, column)
		}
	}
	return joins, conditions
}

// linkRevisions repairs new rows in pairs of tables that refer to each other, as a page and its current revision do.
// The tables are scaled separately, so the page's copy may refer to a revision of another page.
func (p *validator) linkRevisions(ctx context.Context) error {
	for _, t := range p.shape.tables {
		for child, owner := range p.shape.referencesTo(t) {
			if !t.grown || !child.grown || child.n <= t.n || len(owner.columns) > 1 {
				continue
			}
			for _, current := range filter(t.fks, func(f *foreignKey) bool { return f.parent == child && f.isPlain() }) {
				err := p.linkRevision(ctx, current, owner)
				if causedByRow(err) {
					p.report.note(t, CheckRule, "%s may not match its row: %s", current.columns[0], restore.Reason(serverError(err)))
				} else if err != nil {
					return fmt.Errorf("link %s to %s: %w", t.label(), child.label(), err)
				}
			}
		}
	}
	return nil
}

func (p *validator) linkRevision(ctx context.Context, current, owner *foreignKey) error {
	t, child := owner.parent, current.parent
	c, key := t.column(current.columns[0]), quote.Ident(current.refColumns[0])
	joined := fmt.Sprintf("%s t JOIN %s c ON %s", t.from(), child.from(), current.on("c", "t"))
	isRule := func(condition string) (holds bool, err error) {
		err = p.db.scan(ctx, &holds, "SELECT (avg(((%s) IS TRUE)::integer) >= %g) IS TRUE FROM %s WHERE NOT %s",
			condition, matchThreshold, joined, t.isNew("t"))
		return holds, err
	}
	owns := owner.on("t", "c")
	if holds, err := isRule(owns); err != nil || !holds {
		return err
	}

	if !p.shape.secured && !c.inView && !c.generated { // the other revision may be a hidden draft
		if err := p.db.execf(ctx, sqlFile("link_revision"), t.from(), c.ident(), child.from(), key,
			quote.Ident(owner.refColumns[0]), owns, t.isNew("t")); err != nil {
			return err
		}
	}
	var wrong int64
	if err := p.db.scan(ctx, &wrong, "SELECT count(*) FROM %s WHERE %s AND NOT (%s)", joined, t.isNew("t"), owns); err != nil {
		return err
	}
	if wrong > 0 {
		p.report.note(t, CheckRule, "in %d new rows, %s refers to a child of another row", wrong, c.name)
	}

	// A revision that stores the page's unique texts could not be published with those of the donor.
	for _, document := range filter(child.columns, func(c *column) bool { return c.baseName == "jsonb" && child.updatable(c) }) {
		for _, text := range filter(t.columns, func(c *column) bool { return textual(c) && t.fresh[c.name] != nil }) {
			name := quote.Literal(text.name)
			holds, err := isRule(fmt.Sprintf("c.%s -> %s = to_jsonb(t.%s)", document.ident(), name, text.ident()))
			if holds && !p.shape.secured {
				err = p.db.execf(ctx, `UPDATE %s c SET %s = c.%[2]s || jsonb_build_object(%s, t.%s) FROM %s t
					WHERE %s AND %s AND c.%[2]s -> %[3]s <> to_jsonb(t.%[4]s)`,
					child.from(), document.ident(), name, text.ident(), t.from(), owns, t.isNew("t"))
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

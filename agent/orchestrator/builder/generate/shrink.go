package generate

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/sql/quote"
)

// shrinkRounds limits repeated deletes, which are needed when rows of a table reference each other.
const shrinkRounds = 10

// Shrink deletes the oldest rows of tables that are projected to shrink or turn over, children first. Referenced rows
// are kept, as on the primary, and the report shows the difference.
func (g *Generator) Shrink(ctx context.Context) error {
	for _, t := range slices.Backward(g.schema.parentsFirst()) {
		for range shrinkRounds {
			excess := t.Rows - (t.Target - t.renewed)
			if t.Target < 0 || excess <= 0 || t.expiresByAge {
				break
			}
			g.db.Progress.Step("shrink", t.Label())
			tag, err := g.db.Exec(ctx, g.deletion(t, excess))
			if err != nil {
				return fmt.Errorf("shrink %s: %w", t.Label(), err)
			}
			if tag.RowsAffected() == 0 {
				break
			}
			t.Rows -= tag.RowsAffected()
			t.Shrunk = true
		}

		if t.renewed > 0 && t.Shrunk { // so that new rows reuse the space
			if _, err := g.db.Admin.Exec(ctx, "VACUUM "+t.Ident()); err != nil {
				return fmt.Errorf("vacuum %s: %w", t.Label(), err)
			}
		}
	}
	return nil
}

func (g *Generator) deletion(t *table, excess int64) string {
	order := t.KeyOrder("")
	free := "true"
	if t.Time != nil {
		order = "t." + t.Time.Ident() + " NULLS FIRST, " + order
	}

	for child, f := range g.schema.referencesTo(t) {
		refers := f.On("t", "c")
		if child == t { // a row may refer to itself
			refers += " AND (c.tableoid, c.ctid) <> (t.tableoid, t.ctid)"
		}
		free += fmt.Sprintf(" AND NOT EXISTS (SELECT FROM %s c WHERE %s)", child, refers)
	}
	return quote.Fill(`DELETE FROM {table} x USING (SELECT t.tableoid AS o, t.ctid AS c FROM {table} t
		WHERE {unreferenced} ORDER BY {order} LIMIT {excess}) d WHERE x.tableoid = d.o AND x.ctid = d.c`,
		quote.Fields{"table": t, "unreferenced": free, "order": order, "excess": excess})
}

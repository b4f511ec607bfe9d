package generate

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// member is a JSON member that gets new values. It duplicates a column of its row, such as the key, or is unique itself.
type member struct {
	path   []string
	column *dataset.Column
	unique *uniqueValues
}

// readMembers finds the JSON members that must change along with a column.
func (p *planner) readMembers(ctx context.Context, t *table) error {
	followed := dataset.Filter(t.Columns, func(c *dataset.Column) bool {
		f := t.reference(c.Name)
		return t.unique[c.Name] != nil || (f != nil && !f.frozen)
	})
	texts := quote.List(followed, func(c *dataset.Column) string { return c.Ident() + "::text" })
	for _, c := range t.Columns {
		if len(followed) == 0 || !holdsDocument(c) {
			continue
		}
		query := quote.Fill(sqlFile("members"), quote.Fields{
			"document":  c,
			"columns":   texts,
			"sample":    t.SmallSample(),
			"threshold": inspect.MatchThreshold,
		})
		var path []string
		var i int
		if err := p.db.EachRow(ctx, query, []any{&path, &i}, func() {
			t.members[c.Name] = slices.Insert(t.members[c.Name], 0, member{path: slices.Clone(path), column: followed[i-1]})
		}); err != nil {
			return fmt.Errorf("read members of %s: %w", c.Name, err)
		}
	}
	return nil
}

// movedMembers returns SQL for a document with new members. The first replacement of a member takes precedence.
func (r copies) movedMembers(c *dataset.Column) string {
	out := "d." + c.Ident() + "::text"
	for _, m := range r.t.members[c.Name] {
		var old, replacement string
		if m.unique != nil {
			old = memberOf("d."+c.Ident(), m.path)
			replacement = m.unique.copied(old)
		} else {
			old = "d." + m.column.Ident()
			replacement = r.value(m.column)
		}
		out = fmt.Sprintf("foreshadow_seed.replace_member(%s, ARRAY[%s], %s::text, (%s)::text)", out,
			quote.List(m.path, quote.Literal), old, replacement)
	}
	return out + "::" + c.TypeName
}

package generate

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// member is a JSON member that duplicates a column of its row, such as the key or a reference.
type member struct {
	path   []string
	column *dataset.Column
}

// readMembers finds the JSON members that must change along with a column.
func (p *planner) readMembers(ctx context.Context, t *table) error {
	t.members = map[string][]member{}
	followed := dataset.Filter(t.Columns, func(c *dataset.Column) bool {
		f := t.reference(c.Name)
		return t.unique[c.Name] != nil || (f != nil && !f.frozen)
	})
	texts := quote.List(followed, func(c *dataset.Column) string { return c.Ident() + "::text" })
	for _, c := range t.Columns {
		if c.Generated || len(followed) == 0 || !slices.Contains([]string{"json", "jsonb"}, c.BaseName) {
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
			t.members[c.Name] = append(t.members[c.Name], member{slices.Clone(path), followed[i-1]})
		}); err != nil {
			return fmt.Errorf("read members of %s: %w", c.Name, err)
		}
	}
	return nil
}

func (r copies) movedMembers(c *dataset.Column) string {
	out := "d." + c.Ident() + "::text"
	for _, m := range r.t.members[c.Name] {
		out = fmt.Sprintf("foreshadow_seed.replace_member(%s, ARRAY[%s], d.%s::text, (%s)::text)", out,
			quote.List(m.path, quote.Literal), m.column, r.value(m.column))
	}
	return out + "::" + c.TypeName
}

package seed

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/sql/quote"
)

// member is a JSON member that duplicates a column of its row, such as the key or a reference.
type member struct {
	path   []string
	column *column
}

// readMembers finds the JSON members that must change along with a column.
func (p *planner) readMembers(ctx context.Context, t *table) error {
	t.members = map[string][]member{}
	followed := filter(t.columns, func(c *column) bool {
		f := t.reference(c.name)
		return t.fresh[c.name] != nil || f != nil && !f.frozen
	})
	texts := quote.List(followed, func(c *column) string { return c.ident() + "::text" })
	for _, c := range t.columns {
		if c.generated || len(followed) == 0 || !slices.Contains([]string{"json", "jsonb"}, c.baseName) {
			continue
		}
		var path []string
		var i int
		if err := each(ctx, p.db.Conn, fmt.Sprintf(sqlFile("members"), c.ident(), texts, t.from(), matchThreshold), []any{&path, &i}, func() {
			t.members[c.name] = append(t.members[c.name], member{slices.Clone(path), followed[i-1]})
		}); err != nil {
			return fmt.Errorf("read members of %s: %w", c.name, err)
		}
	}
	return nil
}

func (r copies) movedMembers(c *column) string {
	out := "d." + c.ident() + "::text"
	for _, m := range r.t.members[c.name] {
		out = fmt.Sprintf("foreshadow_seed.replace_member(%s, ARRAY[%s], d.%s::text, (%s)::text)", out,
			quote.List(m.path, quote.Literal), m.column.ident(), r.value(m.column))
	}
	return out + "::" + c.typeName
}

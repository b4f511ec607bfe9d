package seed

import (
	"context"
	_ "embed" // for go:embed
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/quote"
)

// member is a JSON member that duplicates a column of its row, such as the key or a reference.
type member struct {
	path   []string
	column *column
}

//go:embed sql/members.sql
var membersSQL string

// readMembers finds the JSON members that must change along with a column.
func (p *planner) readMembers(ctx context.Context, t *table) error {
	t.members = map[string][]member{}
	var followed []*column
	var names []string
	for _, c := range t.columns {
		if f := t.reference(c.name); t.fresh[c.name] != nil || f != nil && !f.frozen {
			followed, names = append(followed, c), append(names, quote.Ident(c.name)+"::text")
		}
	}
	for _, c := range t.columns {
		if c.generated || len(followed) == 0 || !slices.Contains([]string{"json", "jsonb"}, c.baseName) {
			continue
		}
		var path []string
		var i int
		if err := each(ctx, p.db.Conn, fmt.Sprintf(membersSQL, quote.Ident(c.name), strings.Join(names, ", "),
			t.from(), matchThreshold),
			[]any{&path, &i}, func() {
				t.members[c.name] = append(t.members[c.name], member{slices.Clone(path), followed[i-1]})
			}); err != nil {
			return fmt.Errorf("read members of %s: %w", c.name, err)
		}
	}
	return nil
}

func (r copies) movedMembers(c *column) string {
	out := "d." + quote.Ident(c.name) + "::text"
	for _, m := range r.t.members[c.name] {
		out = fmt.Sprintf("foreshadow_seed.replace_member(%s, ARRAY[%s], d.%s::text, (%s)::text)", out,
			quote.List(m.path, quote.Literal), quote.Ident(m.column.name), r.value(m.column))
	}
	return out + "::" + c.typeName
}

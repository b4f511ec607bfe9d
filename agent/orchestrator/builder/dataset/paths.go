package dataset

import (
	"fmt"
	"slices"
)

// Path leads from a row t to the key of a row of another table: directly, or through a parent.
type Path struct {
	Via  *ForeignKey // to the parent; nil for a direct path
	Last *ForeignKey
}

// Join returns the join with the parent under an alias, or "" for a direct path.
func (p Path) Join(alias string) string {
	if p.Via == nil {
		return ""
	}
	return fmt.Sprintf(" LEFT JOIN %s %s ON %s", p.Via.Parent, alias, p.Via.On(alias, "t"))
}

// Key returns SQL for the key at which the path ends.
func (p Path) Key(alias string) string {
	if p.Via == nil {
		alias = "t"
	}
	return alias + "." + p.Last.ColumnIdent()
}

// Meeting is a pair of paths to the same table. The second always leads through a parent.
type Meeting struct{ First, Second Path }

// Table returns the table at which both paths end.
func (m Meeting) Table() *Table { return m.First.Last.Parent }

// maxMeetings limits the work for a table whose parents all have columns such as created_by and updated_by.
const maxMeetings = 40

// MeetingPaths returns the ways in which a row reaches another table twice. Paths through two parents are left out if the
// row has its own reference to that table, or if the references of these parents have different names.
func (t *Table) MeetingPaths() []Meeting {
	var direct, indirect []Meeting
	for i, f := range t.ForeignKeys {
		for _, last := range f.Parent.ForeignKeys {
			if last.Tag != "" || len(last.Columns) > 1 || last.Parent == t || last.Parent == f.Parent {
				continue
			}
			second := Path{f, last}
			own := Filter(t.ForeignKeys, last.EndsLike)
			for _, first := range own {
				direct = append(direct, Meeting{Path{Last: first}, second})
			}
			for _, via := range t.ForeignKeys[:i] {
				first := Find(via.Parent.ForeignKeys, func(g *ForeignKey) bool { return g.EndsLike(last) && g.Columns[0] == last.Columns[0] })
				if first != nil && len(own) == 0 && !slices.Equal(via.Columns, f.Columns) {
					indirect = append(indirect, Meeting{Path{via, first}, second})
				}
			}
		}
	}
	return append(direct, indirect[:min(len(indirect), maxMeetings)]...)
}

// EndsLike reports whether two references hold the same key in the same form.
func (f *ForeignKey) EndsLike(other *ForeignKey) bool {
	return f.Parent == other.Parent && f.Tag == other.Tag && f.AsText == other.AsText && slices.Equal(f.RefColumns, other.RefColumns)
}

package workload

import (
	_ "embed" // for go:embed
	"slices"

	"foreshadow/sql/statement"
)

//go:embed sql/view_columns.sql
var viewColumnsSQL string

// Use is a relation or a column that a statement depends on.
type Use struct {
	OID      uint32
	Relation string // schema.table, quoted where necessary
	Column   string // empty for the relation itself
	Read     bool   // false if the column is only assigned
	Binding  Binding
}

// Binding is the way in which a statement reaches a relation.
type Binding string

// Bindings. Only a view keeps its relations when they are renamed.
const (
	BySchema     Binding = "schema"
	BySearchPath Binding = "search_path"
	ByView       Binding = "view" // also in view_columns.sql
)

func bindingOf(r statement.Relation) Binding {
	if r.Schema == "" {
		return BySearchPath
	}
	return BySchema
}

// Uses returns what a statement used before the change, even if it cannot run. This includes the columns behind * and
// behind views, but not those in function bodies. A column that is both read and assigned appears twice.
func (r *Replay) Uses(index int) (uses []Use) {
	s := r.l.parsed[index]
	for _, relation := range s.Relations {
		if t := r.l.tables[relationName(relation)]; t != nil {
			uses = append(uses, Use{t.oid, t.name, "", true, bindingOf(relation)})
			uses = append(uses, t.underlying...)
		}
	}

	r.l.eachColumn(s, func(ref statement.Reference, relation statement.Relation, c *column) {
		t := r.l.tables[relationName(relation)]
		if use := (Use{t.oid, t.name, c.name, !ref.Assigned, bindingOf(relation)}); !slices.Contains(uses, use) {
			uses = append(uses, use)
		}
	})
	return uses
}

// eachColumn resolves the references of a statement.
func (l *load) eachColumn(s statement.Statement, visit func(statement.Reference, statement.Relation, *column)) {
	for _, ref := range s.References {
		for _, i := range ref.Relations {
			relation := s.Relations[i]
			t := l.tables[relationName(relation)]
			if c := t.column(ref.Column, 0); c != nil {
				visit(ref, relation, c)
				break
			}

			if t != nil && ref.Column == "" {
				for _, c := range t.columns {
					visit(ref, relation, c)
				}
			}
		}
	}
}

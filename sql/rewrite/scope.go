package rewrite

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/types"
)

// col is a column that can be named: value.sql is how DuckDB's text refers to it.
type col struct {
	name string
	value
}

// table is one item of FROM, a CTE or a finished SELECT. alias is DuckDB's name for it, name PostgreSQL's.
type table struct {
	name  string
	alias string
	sql   string // a SELECT, for subqueries and CTEs
	cols  []col
	// the rows are in an order; of an item of FROM, the column n has their numbers
	ordered bool
	shape   shape
	outward bool // a CTE that may name columns of an outer query
}

// decided gives undecided columns type text, as PostgreSQL does where a query ends.
func (rel *table) decided() *table {
	for i, c := range rel.cols {
		if c.undecided() {
			rel.cols[i].lit, rel.cols[i].null, rel.cols[i].oid = nil, false, types.Text
		}
	}
	return rel
}

// scope is what names mean inside one SELECT. Inner scopes see the outer ones.
type scope struct {
	parent  *scope
	tables  []*table
	visible []col // what * stands for and what can be named without a table
	windows map[string]*pg.WindowDef
	ctes    map[string]*table
	groups  *grouping
	order   string // the number of a row, where FROM is one query that is in an order
	outward *bool  // names a column of a parent
	taken   int    // how often a column of its own was named
	lent    int    // and how often by an inner query
}

func newScope(parent *scope) *scope {
	return &scope{parent: parent, windows: map[string]*pg.WindowDef{}, ctes: map[string]*table{}, outward: new(bool)}
}

// beside is what an item of FROM sees that is not LATERAL: nothing of the items before it.
func (s *scope) beside() *scope {
	return &scope{parent: s.parent, ctes: s.ctes, outward: s.outward}
}

// cte finds a WITH query by name.
func (s *scope) cte(name string) *table {
	for ; s != nil; s = s.parent {
		if c, ok := s.ctes[name]; ok {
			return c
		}
	}
	return nil
}

// table finds a table by name, and the scope that has it.
func (s *scope) table(name string) (*table, *scope) {
	for ; s != nil; s = s.parent {
		if i := slices.IndexFunc(s.tables, func(t *table) bool { return t.name == name }); i >= 0 {
			return s.tables[i], s
		}
	}
	return nil, nil
}

// column resolves a name as PostgreSQL has already done: it exists and is not ambiguous.
func (s *scope) column(n *pg.ColumnRef) value {
	parts, name := words(n.Fields), last(n.Fields)
	for at := s; at != nil; at = at.parent {
		if v, ok := at.find(parts); ok {
			v.at = n.Location
			return s.take(at, col{name, v}, n.Location)
		}
		// The innermost table of that name is meant. A name that is not its column is a function of its row.
		if len(parts) == 2 && slices.ContainsFunc(at.tables, func(t *table) bool { return t.name == parts[0] }) {
			break
		}
	}
	if whole, _ := s.table(name); name == "" || len(parts) == 1 && whole != nil {
		refuse(n.Location, "whole-row references are not supported by the shadow")
	}
	return refuse(n.Location, "column \"%s\" cannot be found in the shadow", name)
}

// find looks a name up in this scope alone. One with a schema is of one of several tables that share their name, and
// is not found.
func (s *scope) find(parts []string) (value, bool) {
	cols := s.visible
	if len(parts) > 1 {
		of := func(t *table) bool { return len(parts) == 2 && t.name == parts[0] }
		if cols = nil; slices.ContainsFunc(s.tables, of) {
			cols = s.tables[slices.IndexFunc(s.tables, of)].cols
		}
	}
	i := slices.IndexFunc(cols, func(c col) bool { return c.name == parts[len(parts)-1] })
	if i < 0 {
		return value{}, false
	}
	return cols[i].value, true
}

// star lists the columns of * or of one table's.
func (s *scope) star(n *pg.ColumnRef) []col {
	owner, cols := s, slices.Clone(s.visible)
	if len(n.Fields) > 1 {
		name := last(n.Fields[:len(n.Fields)-1])
		tab, at := s.table(name)
		refuseIf(len(n.Fields) > 2 || tab == nil, n.Location, "relation \"%s\" cannot be found in the shadow", name)
		owner, cols = at, slices.Clone(tab.cols)
	}
	for i, c := range cols {
		cols[i].value = s.take(owner, c, n.Location)
	}
	return cols
}

// take gives a column of this scope or of an outer one.
func (s *scope) take(owner *scope, c col, at int32) value {
	c.use(c.name, at)
	// DuckDB computes a subquery once for equal outer values, such as '1 month' and '30 days'
	refuseIf(s != owner && c.oid == types.Interval, at, "intervals of an outer query are not supported by the shadow")
	if s != owner {
		owner.lent++
	}
	for owner.taken++; s != owner; s = s.parent {
		*s.outward = true
	}
	return owner.grouped(c.value)
}

// use notes that a column is named, and refuses one that the shadow does not have.
func (v value) use(name string, at int32) {
	if v.read != nil {
		*v.read = true
	}
	refuseIf(v.barred != "", at, "column \"%s\" %s", name, v.barred)
}

// grouping says that a SELECT groups: a column is only seen through a grouped expression, an aggregate, or by
// depending on the key.
type grouping struct {
	exprs map[string]bool // texts of the grouped expressions
	sets  bool            // GROUPING SETS, where nothing depends on a key
	raw   int             // > 0 inside an aggregate's arguments and while a grouped expression is compared
}

// grouped wraps a column that only depends on the grouping key: all its values in a group are the same. So is what a
// subquery that is grouped by makes of its columns, if they are those of one row: any_value would pass over NULL.
func (s *scope) grouped(v value) value {
	g := s.groups
	if g == nil || g.raw > 0 || g.exprs[v.sql] {
		return v
	}
	refuseIf(g.sets, v.at, "columns outside the grouping sets are not supported by the shadow")
	v.sql = call("first", v.sql)
	return v
}

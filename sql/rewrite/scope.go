package rewrite

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/types"
)

// col is a column in scope. value.sql refers to it in DuckDB's SQL.
type col struct {
	name string
	value
}

// table is a FROM item, a CTE or a finished SELECT. alias is its name in DuckDB, and name its name in PostgreSQL.
type table struct {
	name  string
	alias string
	sql   string // a SELECT, for subqueries and CTEs
	item  string // the FROM item, for a stored relation
	cols  []col
	// ordered means that the rows are sorted. In a FROM item, column n holds the row numbers.
	ordered bool
	shape   shape
	outward bool // a CTE that may reference an outer query
}

// decided gives untyped columns type text, as PostgreSQL does for a query's output.
func (rel *table) decided() *table {
	for i, c := range rel.cols {
		if c.untyped() {
			rel.cols[i].lit, rel.cols[i].null, rel.cols[i].oid = nil, false, types.Text
		}
	}
	return rel
}

// scope resolves names inside one SELECT. Inner scopes see the outer ones.
type scope struct {
	parent          *scope
	tables          []*table
	visible         []col // the columns of *, which need no table qualifier
	windows         map[string]*pg.WindowDef
	ctes            map[string]*table
	groups          *grouping
	order           string // row number column, if FROM is a single ordered query
	correlated      *bool  // the scope references a column of a parent
	references      int    // number of references to this scope's columns
	innerReferences int    // number of those from inner queries
}

func newScope(parent *scope) *scope {
	return &scope{parent: parent, windows: map[string]*pg.WindowDef{}, ctes: map[string]*table{}, correlated: new(bool)}
}

// nonLateral returns the scope of a non-LATERAL FROM item, which excludes earlier items.
func (s *scope) nonLateral() *scope {
	return &scope{parent: s.parent, ctes: s.ctes, correlated: s.correlated}
}

func (s *scope) cte(name string) *table {
	for ; s != nil; s = s.parent {
		if c, ok := s.ctes[name]; ok {
			return c
		}
	}
	return nil
}

func (s *scope) table(name string) (*table, *scope) {
	for ; s != nil; s = s.parent {
		if i := slices.IndexFunc(s.tables, func(t *table) bool { return t.name == name }); i >= 0 {
			return s.tables[i], s
		}
	}
	return nil, nil
}

// column resolves a name that PostgreSQL has already found to exist and be unambiguous.
func (s *scope) column(n *pg.ColumnRef) value {
	parts, name := pgquery.Strings(n.Fields), pgquery.Last(n.Fields)
	for at := s; at != nil; at = at.parent {
		if v, ok := at.find(parts); ok {
			v.at = n.Location
			return s.take(at, col{name, v}, n.Location)
		}
		// The innermost table with that name applies. A name that is not one of its columns is a function of its row.
		if len(parts) == 2 && slices.ContainsFunc(at.tables, func(t *table) bool { return t.name == parts[0] }) {
			break
		}
	}
	if whole, _ := s.table(name); name == "" || len(parts) == 1 && whole != nil {
		refuse(n.Location, "whole-row references are not supported by the shadow")
	}
	return refuse(n.Location, "column \"%s\" cannot be found in the shadow", name)
}

// find looks up a name in this scope only. It never finds a schema-qualified name, which remains only if several tables
// share the name.
func (s *scope) find(parts []string) (value, bool) {
	cols := s.visible
	if len(parts) > 1 {
		i := slices.IndexFunc(s.tables, func(t *table) bool { return t.name == parts[0] })
		if i < 0 || len(parts) > 2 {
			return value{}, false
		}
		cols = s.tables[i].cols
	}
	i := slices.IndexFunc(cols, func(c col) bool { return c.name == parts[len(parts)-1] })
	if i < 0 {
		return value{}, false
	}
	return cols[i].value, true
}

// star returns the columns of * or table.*.
func (s *scope) star(n *pg.ColumnRef) []col {
	owner, cols := s, slices.Clone(s.visible)
	if len(n.Fields) > 1 {
		name := pgquery.Last(n.Fields[:len(n.Fields)-1])
		tab, at := s.table(name)
		refuseIf(len(n.Fields) > 2 || tab == nil, n.Location, "relation \"%s\" cannot be found in the shadow", name)
		owner, cols = at, slices.Clone(tab.cols)
	}
	for i, c := range cols {
		cols[i].value = s.take(owner, c, n.Location)
	}
	return cols
}

// take records a reference to a column of owner, which is this scope or an outer one.
func (s *scope) take(owner *scope, c col, at int32) value {
	c.use(c.name, at)
	// DuckDB evaluates a subquery only once for equal outer values, such as '1 month' and '30 days'.
	refuseIf(s != owner && c.oid == types.Interval, at, "intervals of an outer query are not supported by the shadow")
	if s != owner {
		owner.innerReferences++
	}
	for owner.references++; s != owner; s = s.parent {
		*s.correlated = true
	}
	return owner.grouped(c.value)
}

// use marks a column as read, and rejects one that the shadow does not have.
func (v value) use(name string, at int32) {
	if v.read != nil {
		*v.read = true
	}
	refuseIf(v.barred != "", at, "column \"%s\" %s", name, v.barred)
}

// grouping describes a grouped SELECT, in which a column must be grouped, aggregated, or dependent on the key.
type grouping struct {
	exprs map[string]bool // SQL of the grouped expressions
	sets  bool            // GROUPING SETS, which allow no dependence on a key
	raw   int             // > 0 in aggregate arguments and while matching grouped expressions
}

// grouped wraps a column that is functionally dependent on the grouping key. It uses first, not any_value, which skips
// NULL: the columns that feed a grouped subquery must all come from the same row.
func (s *scope) grouped(v value) value {
	g := s.groups
	if g == nil || g.raw > 0 || g.exprs[v.sql] {
		return v
	}
	refuseIf(g.sets, v.at, "columns outside the grouping sets are not supported by the shadow")
	v.sql = call("first", v.sql)
	return v
}

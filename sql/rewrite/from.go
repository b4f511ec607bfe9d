package rewrite

import (
	"fmt"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/ast"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// sources translates FROM and collects the relations and functions that the plan reads. Each becomes a leading CTE.
type sources struct {
	q       *Query
	in      *Input
	exprs   *expressions
	aliases *aliases
	uses    []Use
	inOrder func() bool // reports whether an aggregate depends on input order
}

// list translates the items of FROM in order; a later LATERAL item sees the earlier ones.
func (f *sources) list(s *scope, items []*pg.Node) string {
	out := quote.List(items, func(n *pg.Node) string { return f.item(s, n) })
	f.exprs.shape.joins += innerJoin * max(len(items)-1, 0)
	return out
}

// item adds an item's tables to the scope and prints it.
func (f *sources) item(s *scope, n *pg.Node) string {
	switch x := pgquery.Content(n).(type) {
	case *pg.RangeVar:
		return f.relation(s, x)
	case *pg.RangeSubselect:
		return f.subselect(s, x)
	case *pg.JoinExpr:
		return f.join(s, x)
	case *pg.RangeFunction:
		return f.function(s, x)
	case *pg.RangeTableSample:
		return f.sample(s, x)
	}
	return unsupported(location(n), "this item of FROM").sql
}

// relation translates a reference to a WITH query or a shadow relation.
func (f *sources) relation(s *scope, n *pg.RangeVar) string {
	if n.Schemaname == "" {
		if c := s.cte(n.Relname); c != nil {
			// DuckDB 1.5.6 would mix up the CTE's rows for different outer rows.
			refuseIf(c.outward && s.ctes[n.Relname] != c, n.Location,
				"a WITH query that depends on an outer query is not supported by the shadow in a subquery")
			f.exprs.shape = f.exprs.shape.with(c.shape)
			return f.addOrdered(s, n.Relname, n.Alias, c.alias, c)
		}
	}

	rel := f.in.relation(n)
	refuseIf(rel == nil, n.Location, "relation %s cannot be joined with relations of the shadow", nameOf(n).Key())
	refuseIf(rel.Sequence, n.Location, "sequences are not in the shadow")
	period, _ := f.q.Period(int(n.Location))
	u := f.use(rel, period, !n.Inh)
	cols := make([]col, len(rel.Columns))
	for i, c := range rel.Columns {
		cols[i] = col{c.Name, f.exprs.convert.column(c, fmt.Sprintf("c%d", i+1))}
		cols[i].read, cols[i].stored = &u.Read[i], cols[i].sql
	}

	item := f.add(s, n.Relname, n.Alias, u.place(), cols)
	added := s.tables[len(s.tables)-1]
	u.named(added)
	if u.inlined() {
		added.item = item
	}
	return item
}

// use registers a relation once per period and ONLY flag.
func (f *sources) use(rel *Relation, period ast.Period, only bool) Use {
	for _, u := range f.uses {
		if u.Relation == rel && u.Period == period && u.Only == only {
			return u
		}
	}

	u := Use{CTE: fmt.Sprintf("r%d", len(f.uses)+1), Relation: rel, Period: period, Only: only,
		Read: make([]bool, len(rel.Columns)), bounds: &bounds{}}
	for i, c := range rel.Columns {
		text := "s." + quote.Ident(types.Column(c.Name))
		if cond, ok := rel.Hidden[c.Name]; ok {
			text = "CASE WHEN " + cond + " THEN NULL ELSE " + text + " END"
		}
		if c.Generated { // never read: references are rejected
			text = "NULL"
		}
		if !c.Kept {
			text = cast(text, types.Of(c.OID, c.TypMod).DuckDB)
		}
		u.Columns = append(u.Columns, fmt.Sprintf("%s AS c%d", text, i+1))
	}
	f.uses = append(f.uses, u)
	return u
}

// add adds an item to the scope under a new alias. cols are the item's unqualified columns.
func (f *sources) add(s *scope, name string, a *pg.Alias, source string, cols []col) string {
	tab := &table{name: name, alias: f.aliases.next("t"), cols: slices.Clone(cols)}
	if a != nil {
		tab.name = a.Aliasname
	}
	for i := range cols {
		tab.cols[i].value = cols[i].as(tab.alias + "." + cols[i].sql)
		if i < len(a.GetColnames()) {
			tab.cols[i].name = pgquery.Last(a.Colnames[:i+1])
		}
	}
	s.tables, s.visible = append(s.tables, tab), append(s.visible, tab.cols...)
	return source + " AS " + tab.alias
}

// plain returns a finished SELECT's columns without the table qualifier.
func (rel *table) plain() []col {
	out := slices.Clone(rel.cols)
	for i, c := range out {
		_, name, _ := strings.Cut(c.sql, ".")
		out[i].value = c.as(name)
	}
	return out
}

func (f *sources) subselect(s *scope, n *pg.RangeSubselect) string {
	outer, lateral := s.nonLateral(), ""
	query := n.Subquery.GetSelectStmt()
	if n.Lateral {
		outer, lateral = s, "LATERAL "
		if query.LimitCount == nil && query.LimitOffset == nil && len(query.DistinctClause) == 0 &&
			len(query.SortClause) > 0 {
			query = proto.CloneOf(query)
			query.SortClause = nil // has no effect, and makes DuckDB 1.5.6 lose rows if an aggregate has no input
		}
	}
	rel := f.exprs.query(query, outer).decided()
	f.number(rel)
	return lateral + f.addOrdered(s, "", n.Alias, "("+rel.sql+")", &table{cols: rel.plain(), ordered: rel.ordered})
}

// number adds a row number n to an ordered query if an aggregate may depend on that order. PostgreSQL aggregates rows
// in input order, whereas DuckDB's order depends on its threads.
func (f *sources) number(rel *table) {
	if rel.ordered = rel.ordered && f.inOrder(); rel.ordered {
		rel.sql = "SELECT *, row_number() OVER () AS n FROM (" + rel.sql + ") AS " + rel.alias
	}
}

// addOrdered is add for a query that may be ordered.
func (f *sources) addOrdered(s *scope, name string, a *pg.Alias, source string, rel *table) string {
	text := f.add(s, name, a, source, rel.cols)
	s.tables[len(s.tables)-1].ordered = rel.ordered
	return text
}

// side is one side of a join: its SQL and its own scope.
type side struct {
	sql string
	scope
}

func (f *sources) side(s *scope, n *pg.Node) side {
	tables, visible := len(s.tables), len(s.visible)
	text := f.item(s, n)
	return side{text, scope{tables: s.tables[tables:], visible: s.visible[visible:]}}
}

// extended marks a side as nullable by an outer join.
func (s side) extended() {
	mixed(s.visible)
	for _, t := range s.tables {
		mixed(t.cols)
	}
}

// mixed marks columns as no longer holding just one table's stored values.
func mixed(cols []col) []col {
	for i := range cols {
		cols[i].stored = ""
	}
	return cols
}

var joins = map[pg.JoinType]string{pg.JoinType_JOIN_INNER: " JOIN ", pg.JoinType_JOIN_LEFT: " LEFT JOIN ",
	pg.JoinType_JOIN_RIGHT: " RIGHT JOIN ", pg.JoinType_JOIN_FULL: " FULL JOIN "}

// join translates both sides and then the condition, which cannot see earlier FROM items.
func (f *sources) join(s *scope, n *pg.JoinExpr) string {
	word, ok := joins[n.Jointype]
	unsupportedIf(!ok || n.Alias != nil, 0, "this kind of join")
	f.exprs.shape.addJoin(n.Jointype == pg.JoinType_JOIN_INNER)
	before := len(s.visible)
	left, right, both := f.side(s, n.Larg), f.side(s, n.Rarg), s.nonLateral()
	if n.Jointype == pg.JoinType_JOIN_RIGHT || n.Jointype == pg.JoinType_JOIN_FULL {
		left.extended()
	}
	if n.Jointype == pg.JoinType_JOIN_LEFT || n.Jointype == pg.JoinType_JOIN_FULL {
		right.extended()
	}

	both.tables, both.visible = slices.Concat(left.tables, right.tables), slices.Concat(left.visible, right.visible)
	condition := ""
	switch {
	case n.IsNatural || len(n.UsingClause) > 0:
		condition = f.using(n, both, left, right)
	case n.Quals != nil:
		condition = " ON " + f.exprs.filter(both, n.Quals)
	case n.Jointype == pg.JoinType_JOIN_INNER:
		word = " CROSS JOIN "
	}
	s.visible = append(s.visible[:before], both.visible...)
	return "(" + left.sql + word + right.sql + condition + ")"
}

// using translates USING and NATURAL. The merged columns appear once, before all others.
func (f *sources) using(n *pg.JoinExpr, s *scope, left, right side) string {
	names := pgquery.Strings(n.UsingClause)
	if n.IsNatural {
		for _, c := range left.visible {
			if _, ok := right.find([]string{c.name}); ok {
				names = append(names, c.name)
			}
		}
	}

	conditions := make([]string, len(names))
	merged := make([]col, len(names))
	for i, name := range names {
		l, ok1 := left.find([]string{name})
		r, ok2 := right.find([]string{name})
		refuseIf(!ok1 || !ok2, 0, "column \"%s\" of USING cannot be found in the shadow", name)
		l.use(name, 0)
		r.use(name, 0)
		conditions[i] = f.exprs.convert.compare("=", l, r).sql
		merged[i] = col{name, f.exprs.convert.merge(n.Jointype, l, r)}
	}

	taken := func(c col) bool { return slices.Contains(names, c.name) }
	s.visible = append(merged, slices.DeleteFunc(s.visible, taken)...)
	if len(conditions) == 0 {
		return " ON TRUE"
	}
	return " ON " + strings.Join(conditions, " AND ")
}

// merge combines two USING columns in their common type. It takes the left value, the right one for a right join, or
// the non-NULL one for a full join.
func (c *converter) merge(join pg.JoinType, l, r value) value {
	switch join {
	case pg.JoinType_JOIN_FULL:
		l, r = c.unify(l, r, 0)
		l.sql = call("coalesce", l.sql, r.sql)
		return l
	case pg.JoinType_JOIN_RIGHT:
		l, r = r, l
	case pg.JoinType_JOIN_INNER: // PostgreSQL returns the side that is an unconstrained numeric
		refuseIf(r.oid == types.Numeric && (l.oid != r.oid || l.s != r.s || l.dyn != r.dyn || l.opaque != r.opaque), 0,
			"numerics of different scales in USING are not supported by the shadow")
	}
	if l.oid == r.oid {
		return l
	}
	return c.as(l, c.commonType(l, r, 0))
}

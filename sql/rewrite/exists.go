package rewrite

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/types"
)

// For EXISTS (... WHERE b.g = a.g AND b.id <> a.id), DuckDB pairs all rows of each group, which takes quadratic time.
// The group's minimum and maximum suffice to tell whether it has a different, larger or smaller value.

// decidingAggregates maps an operator, with the subquery's column on its left, to the aggregates that decide it.
var decidingAggregates = map[string][]string{"<>": {"min", "max"}, "<": {"min"}, "<=": {"min"}, ">": {"max"}, ">=": {"max"}}

var commuted = map[string]string{"<>": "<>", "<": ">", "<=": ">=", ">": "<", ">=": "<="}

// byExtremes rewrites such an EXISTS using min and max. It returns "" for any other subquery.
func (e *expressions) byExtremes(s *scope, subquery *pg.Node) string {
	n := subquery.GetSelectStmt()
	items, _ := fromItems(n.FromClause)
	named := func(name string) bool {
		return slices.ContainsFunc(items, func(item *pg.Node) bool { return itemName(item) == name })
	}
	plain := !named("") && !anywhere(n, func(j *pg.JoinExpr) bool { return j.Alias != nil || j.JoinUsingAlias != nil })
	if own := e.convert.in.Own; !plain || !filtersOnly(n) || hasSubquery(subquery) || own["min"] || own["max"] || own["::"] {
		return ""
	}

	// side is 1 for a column of the subquery and -1 for an outer column.
	side := func(c *pg.Node) int {
		switch parts := pgquery.Strings(c.GetColumnRef().GetFields()); {
		case len(parts) != 2:
			return 0
		case named(parts[0]):
			return 1
		}
		return -1
	}

	all := conjuncts(n.WhereClause)
	for i, c := range all {
		x := c.GetAExpr()
		if x.GetKind() != pg.A_Expr_Kind_AEXPR_OP || len(x.Name) != 1 || side(x.Lexpr)*side(x.Rexpr) != -1 {
			continue
		}
		op, inner, outer := pgquery.Last(x.Name), x.Lexpr, x.Rexpr
		if side(inner) < 0 {
			op, inner, outer = commuted[op], outer, inner
		}
		if decidingAggregates[op] == nil {
			continue
		}

		v := e.value(s, outer)
		text := isText(v.oid) && op == "<>"
		if v.opaque || !text && !isNumber(v.oid) && !isDateTime(v.oid) && v.oid != types.UUID {
			continue
		}

		// x = x filters only NULL, and is rejected if the column's equality is not that of its text.
		all[i] = pg.MakeAExprNode(x.Kind, []*pg.Node{pg.MakeStrNode("=")}, inner, inner, x.Location)
		if text { // any order will do
			inner = &pg.Node{Node: &pg.Node_CollateClause{CollateClause: &pg.CollateClause{Arg: inner,
				Collname: []*pg.Node{pg.MakeStrNode("C")}}}}
		}
		if v.oid == types.TimestampTZ { // local times sort differently around a DST change
			inner = castNode(inner, builtInType("timestamptz"))
		}

		query := &pg.SelectStmt{FromClause: n.FromClause, Op: pg.SetOperation_SETOP_NONE,
			WhereClause: pg.MakeBoolExprNode(pg.BoolExprType_AND_EXPR, all, x.Location)}
		for _, f := range decidingAggregates[op] {
			extreme := pg.MakeFuncCallNode([]*pg.Node{pg.MakeStrNode(f)}, []*pg.Node{inner}, x.Location)
			query.TargetList = append(query.TargetList, pg.MakeResTargetNodeWithVal(extreme, x.Location))
		}

		refuseIf(e.convert.in.Own[op], x.Location, ownOperator, op)
		named := len(e.named)
		rel := e.query(query, s)
		for _, c := range e.named[named:] { // COLLATE must not hide a conflict
			if text {
				v.Collation = v.with(c)
			}
		}
		return e.compareAny(op, rel, v)
	}
	return ""
}

// compareAny tests whether a comparison with v is true for any column of a query that has one row.
func (e *expressions) compareAny(op string, rel *table, v value) string {
	e.shape.addSubquery(rel.shape, true)
	if len(rel.cols) == 1 {
		return e.convert.compare(op, rel.cols[0].as("("+rel.sql+")"), v).sql
	}
	var tests []string
	for _, c := range rel.plain() {
		tests = append(tests, e.convert.compare(op, c.as("x.r."+c.sql), v.as("x.v")).sql)
	}
	return let("{v: "+v.sql+", r: (SELECT "+rel.alias+" FROM ("+rel.sql+") AS "+rel.alias+")}", anyOf(tests))
}

// filtersOnly reports whether a SELECT returns one row for each input row that passes WHERE.
func filtersOnly(n *pg.SelectStmt) bool {
	calls := func(target *pg.Node) bool { return anywhere(target, func(*pg.FuncCall) bool { return true }) }
	return n.WhereClause != nil && n.WithClause == nil && n.HavingClause == nil && n.LimitCount == nil &&
		n.LimitOffset == nil && len(n.GroupClause)+len(n.SortClause)+len(n.LockingClause) == 0 &&
		!slices.ContainsFunc(n.TargetList, calls)
}

package rewrite

import (
	"cmp"
	"fmt"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

// translator prints the queries of one statement. It delegates FROM items, expressions and casts.
type translator struct {
	from    *sources
	exprs   *expressions
	convert *converter
	aliases *aliases
	setops  int
	mayFail func() bool
	limited func() bool // the statement has a LIMIT or an OFFSET
}

// aliases generates unique names.
type aliases int

func (a *aliases) next(prefix string) string {
	*a++
	return fmt.Sprintf("%s%d", prefix, *a)
}

// query translates a SELECT, VALUES or set operation. Its columns are named c1, c2, ... under a new alias.
func (t *translator) query(n *pg.SelectStmt, outer *scope) *table {
	if t.exprs.depth++; t.exprs.depth > 100 {
		refuse(0, "the statement is nested too deeply for the shadow")
	}
	defer func() { t.exprs.depth-- }()
	refuseIf(len(n.LockingClause) > 0, 0, "row locks are not supported by the shadow")
	if c := t.convert; !c.numerics.mayNarrow && !c.in.Wide && t.setops == 0 && aggregated(n.TargetList) {
		c.numerics.mayNarrow = true
		defer func() { c.numerics.mayNarrow = false }()
	}

	s, around := newScope(outer), t.exprs.shape
	with := t.with(s, n.WithClause)
	t.exprs.shape = shape{} // a WITH query counts where it is referenced
	var rel *table
	switch {
	case n.Op != pg.SetOperation_SETOP_NONE:
		rel = t.sorted(n, t.setOperation(s, n))
	case len(n.ValuesLists) > 0:
		rel = t.sorted(n, t.lists(s, n))
	default:
		rel = t.core(s, n)
	}

	if *s.correlated && losesEmptyAggregate(n) {
		refuse(0, "a set operation, DISTINCT or ORDER BY over an aggregate is not supported by the shadow in a query "+
			"that depends on an outer one")
	}
	t.convert.spend(rel.sql)
	rel.shape = t.exprs.shape.closed(n)
	t.exprs.shape = around.with(rel.shape)
	rel.sql, rel.ordered = with+rel.sql, rel.ordered || len(n.SortClause) > 0
	if outer != nil && blocksPushdown(n) {
		// Materialize the query. DuckDB 1.5.6 would push join keys and top-N bounds below its LIMIT or DISTINCT ON,
		// which would then keep different rows.
		name := t.aliases.next("m")
		rel.sql = "WITH " + name + asMaterialized + rel.sql + ") SELECT * FROM " + name
	}
	return rel
}

// asMaterialized introduces a query that DuckDB must evaluate once, in isolation.
const asMaterialized = " AS MATERIALIZED ("

// oneRow reports whether a SELECT aggregates without GROUP BY, and so returns a row even for empty input.
func oneRow(n *pg.SelectStmt) bool {
	return len(n.GroupClause) == 0 && (n.HavingClause != nil || aggregated(n.TargetList))
}

// aggregated reports whether the expressions contain an aggregate outside subqueries.
func aggregated(list []*pg.Node) (found bool) {
	for _, n := range list {
		pgquery.Walk(n, func(m proto.Message) bool {
			if f, ok := m.(*pg.FuncCall); ok && f.Over == nil {
				_, known := aggregates[pgquery.Last(f.Funcname)]
				found = found || known
			}
			_, query := m.(*pg.SelectStmt)
			return !found && !query
		})
	}
	return found
}

// losesEmptyAggregate reports whether a set operation, DISTINCT or ORDER BY is applied over an aggregate that returns a
// row for empty input. In a correlated subquery, DuckDB 1.5.6 loses that row.
func losesEmptyAggregate(n *pg.SelectStmt) (found bool) {
	if n.Op == pg.SetOperation_SETOP_NONE && len(n.DistinctClause)+len(n.SortClause) == 0 {
		return false
	}
	pgquery.Walk(n, func(m proto.Message) bool {
		below, ok := m.(*pg.SelectStmt)
		found = found || ok && below != n &&
			(oneRow(below) || len(below.GroupClause) > 0 && below.GroupClause[0].GetGroupingSet() != nil)
		_, expression := m.(*pg.SubLink)
		return !found && !expression
	})
	return found
}

// blocksPushdown reports whether a SELECT's choice of rows depends on other rows, so that conditions must not be pushed
// into it.
func blocksPushdown(n *pg.SelectStmt) bool {
	on := len(n.DistinctClause) > 0 && n.DistinctClause[0].Node != nil
	return on || n.LimitCount != nil || n.LimitOffset != nil && !hasBarrier(n)
}

// finish wraps a SELECT as a table with a new alias.
func (t *translator) finish(sql string, cols []col) *table {
	rel := &table{alias: t.aliases.next("s"), sql: sql}
	for i, c := range cols {
		c.value = c.as(fmt.Sprintf("%s.c%d", rel.alias, i+1))
		c.konst = false
		rel.cols = append(rel.cols, c)
	}
	return rel
}

// sorted applies ORDER BY and LIMIT to a relation, using only its output columns.
func (t *translator) sorted(n *pg.SelectStmt, rel *table) *table {
	if len(n.SortClause) == 0 && n.LimitCount == nil && n.LimitOffset == nil {
		return rel
	}
	return t.finish("SELECT * FROM ("+rel.sql+") AS "+rel.alias+t.where(n, "")+
		t.exprs.orderBy(nil, n.SortClause, rel.cols, t.top(n))+t.limit(n), rel.cols)
}

// with translates the CTEs, giving each a new name.
func (t *translator) with(s *scope, w *pg.WithClause) string {
	if w == nil {
		return ""
	}
	parts := make([]string, len(w.Ctes))
	recursive := ""
	for i, c := range w.Ctes {
		e := c.GetCommonTableExpr()
		if e.SearchClause != nil || e.CycleClause != nil {
			refuse(e.Location, "SEARCH and CYCLE are not supported by the shadow")
		}

		name := t.aliases.next("q")
		body := e.Ctequery.GetSelectStmt()
		var rel *table
		if w.Recursive && body.Op == pg.SetOperation_SETOP_UNION && refersTo(body.Rarg, e.Ctename) {
			recursive = "RECURSIVE "
			rel = t.recursive(s, body, e, name)
		} else {
			rel = t.query(body, s).decided()
			t.from.number(rel)
		}

		s.ctes[e.Ctename] = cteTable(rel, e, name)
		s.ctes[e.Ctename].outward = *s.correlated
		how := " AS ("
		if recursive == "" && strings.Contains(rel.sql, asMaterialized) { // otherwise each reference could get different rows
			how = asMaterialized
		}
		parts[i] = name + how + rel.sql + ")"
	}
	return "WITH " + recursive + strings.Join(parts, ", ") + " "
}

// cteTable returns a CTE's table, with unqualified columns.
func cteTable(rel *table, e *pg.CommonTableExpr, name string) *table {
	out := &table{alias: name, cols: rel.plain(), ordered: rel.ordered, shape: rel.shape}
	for i := range min(len(out.cols), len(e.Aliascolnames)) {
		out.cols[i].name = pgquery.Last(e.Aliascolnames[:i+1])
	}
	return out
}

// recursive takes the types from the first term, as PostgreSQL does.
func (t *translator) recursive(s *scope, n *pg.SelectStmt, e *pg.CommonTableExpr, name string) *table {
	if len(n.SortClause) > 0 || n.LimitCount != nil || n.LimitOffset != nil || n.WithClause != nil {
		unsupported(e.Location, "this form of recursive query")
	}
	// DuckDB runs an inner recursive query to completion, whereas PostgreSQL stops at a LIMIT.
	unsupportedIf(anywhere(n.Rarg, (*pg.WithClause).GetRecursive), e.Location,
		"a recursive query within a recursive term")
	left := t.query(n.Larg, s).decided()
	mixed(left.cols)
	for _, c := range left.cols {
		t.convert.checkGroupable(c.value)
	}
	inner := newScope(s)
	inner.ctes[e.Ctename] = cteTable(left, e, name)
	right := t.query(n.Rarg, inner)
	unsupportedIf(len(left.cols) != len(right.cols), e.Location, "this form of recursive query")
	rel := t.finish(t.branch(left, left.cols)+setOperator(n)+t.branch(right, left.cols), left.cols)
	rel.shape.stacked = max(left.shape.stacked, right.shape.stacked)
	return rel
}

// core translates SELECT ... FROM ... WHERE ... GROUP BY ... ORDER BY ... LIMIT.
func (t *translator) core(s *scope, n *pg.SelectStmt) *table {
	clauses := ""
	if from := t.from.list(s, n.FromClause); from != "" {
		clauses = " FROM " + from
	}
	if len(s.tables) == 1 && s.tables[0].ordered {
		s.order = s.tables[0].alias + ".n"
	}

	condition := ""
	if n.WhereClause != nil {
		t.exprs.findCandidates(s, n.WhereClause)
		condition = t.exprs.filter(s, n.WhereClause)
		condition = t.exprs.amongCandidates(s, n) + condition + t.exprs.restrictions(s, n.WhereClause)
		t.from.bound(s, n.WhereClause)
	}
	clauses += t.where(n, condition)
	for _, w := range n.WindowClause {
		s.windows[w.GetWindowDef().Name] = w.GetWindowDef()
	}

	clauses += t.groupBy(s, n)
	before := s.innerReferences
	targets := t.targets(s, n)
	correlated := s.innerReferences > before
	one := oneRow(n)
	unsupportedIf(!one && len(n.GroupClause) == 0 && aggregated(n.SortClause), 0,
		"an aggregate in nothing but ORDER BY")
	var having []string
	if n.HavingClause != nil {
		having = append(having, t.exprs.boolean(s, n.HavingClause))
	}

	if one && *s.correlated { // DuckDB 1.5.6 reliably keeps the row for empty input only with a count
		having = append(having, "count(*) >= 0")
	}
	if having != nil {
		clauses += " HAVING " + strings.Join(having, " AND ")
	}
	if *s.correlated && s.groups != nil && s.groups.sets { // DuckDB loses the group for empty input
		refuse(0, "grouping sets that depend on an outer query are not supported by the shadow")
	}

	distinct := ""
	if len(n.DistinctClause) > 0 && !one {
		distinct = t.distinct(s, n, targets)
	}

	items := numbered(len(targets), func(i int) string { return targets[i].sql })
	sel := "SELECT " + distinct + cmp.Or(items, "NULL AS c0") + clauses
	if distinct == distinctRows {
		return t.sorted(t.exprs.orderAfterDistinct(s, n, targets), t.finish(sel, targets))
	}
	order := ""
	if !one { // ORDER BY could lose the single row; see losesEmptyAggregate
		order = t.exprs.orderBy(s, n.SortClause, targets, t.top(n))
	}

	passes := s.order != "" && s.groups == nil && !one && len(n.DistinctClause)+len(n.SortClause) == 0
	if passes {
		order = " ORDER BY " + s.order
	}
	if !one && distinct == "" && !*s.correlated && correlated {
		sel += t.page(n, order)
	}
	sel += order
	rel := t.finish(sel+t.limit(n), targets)
	rel.ordered = passes
	return rel
}

// numbered prints a select list whose n columns are named c1, c2, ...
func numbered(n int, item func(i int) string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf("%s AS c%d", item(i), i+1)
	}
	return strings.Join(items, ", ")
}

// targets translates the select list, expanding *.
func (t *translator) targets(s *scope, sel *pg.SelectStmt) []col {
	out := []col{}
	for _, n := range sel.TargetList {
		r := n.GetResTarget()
		if isStar(r.Val) {
			out = append(out, s.star(r.Val.GetColumnRef())...)
			continue
		}
		before := t.exprs.inlined
		v := t.exprs.value(s, r.Val)
		v.sql, v.inlined = v.orText().sql, 0
		if sel.LimitCount == nil && sel.LimitOffset == nil {
			v.inlined = inlinedSize(v, t.exprs.inlined-before)
		}
		out = append(out, col{outputName(r), v})
	}
	return out
}

// outputName returns the name of a select item other than *.
func outputName(r *pg.ResTarget) string {
	if r.Name != "" {
		return r.Name
	}
	name, _ := impliedName(r.Val)
	return name
}

// impliedName is the name that PostgreSQL gives to an expression (FigureColnameInternal in parse_target.c). A weak name
// is overridden by an enclosing cast or CASE.
func impliedName(n *pg.Node) (name string, weak bool) {
	switch n := pgquery.Content(n).(type) {
	case *pg.ColumnRef:
		return pgquery.Last(n.Fields), false
	case *pg.FuncCall:
		return pgquery.Last(n.Funcname), false
	case *pg.CoalesceExpr:
		return "coalesce", false
	case *pg.GroupingFunc:
		return "grouping", false
	case *pg.MinMaxExpr:
		return map[bool]string{true: "least", false: "greatest"}[n.Op == pg.MinMaxOp_IS_LEAST], false
	case *pg.SQLValueFunction: // such as SVFOP_CURRENT_TIME_N
		return strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(n.Op.String(), "SVFOP_"), "_N")), false
	case *pg.A_Expr:
		if n.Kind == pg.A_Expr_Kind_AEXPR_NULLIF {
			return "nullif", false
		}
	case *pg.CollateClause:
		return impliedName(n.Arg)
	case *pg.TypeCast:
		if name, weak := impliedName(n.Arg); !weak {
			return name, false
		}
		return pgquery.Last(n.TypeName.Names), true
	case *pg.CaseExpr:
		if n.Defresult != nil {
			if name, weak := impliedName(n.Defresult); !weak {
				return name, false
			}
		}
		return "case", true
	case *pg.SubLink:
		switch n.SubLinkType {
		case pg.SubLinkType_EXISTS_SUBLINK:
			return "exists", false
		case pg.SubLinkType_EXPR_SUBLINK:
			return onlyName(n.Subselect.GetSelectStmt()), false
		}
	}
	return "?column?", true
}

// onlyName returns the name of a query's only column.
func onlyName(n *pg.SelectStmt) string {
	n = first(n)
	switch {
	case len(n.ValuesLists) > 0:
		return "column1"
	case len(n.TargetList) != 1 || isStar(n.TargetList[0].GetResTarget().Val):
		unsupported(0, "a subquery whose column has no name")
	}
	return outputName(n.TargetList[0].GetResTarget())
}

const distinctRows = "DISTINCT "

func (t *translator) distinct(s *scope, n *pg.SelectStmt, targets []col) string {
	if n.DistinctClause[0].Node == nil {
		for _, c := range targets {
			t.convert.checkGroupable(c.value)
		}
		return distinctRows
	}
	return "DISTINCT ON (" + quote.List(n.DistinctClause, func(d *pg.Node) string {
		v := t.exprs.sortExpr(s, d, targets)
		t.convert.checkGroupable(v)
		return v.sql
	}) + ") "
}

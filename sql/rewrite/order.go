package rewrite

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
)

// sortExpr resolves an ORDER BY item as a position, an output name or an input expression. Without targets, as in a
// window, every item is an expression.
func (e *expressions) sortExpr(s *scope, n *pg.Node, targets []col) value {
	if c := n.GetAConst(); c.GetIval() != nil && targets != nil {
		i := int(c.GetIval().Ival)
		refuseIf(i < 1 || i > len(targets), c.Location, "ORDER BY position %d is not in select list", i)
		return targets[i-1].value
	}
	if c := n.GetColumnRef(); len(c.GetFields()) == 1 {
		for _, x := range targets {
			if x.name == pgquery.Last(c.Fields) {
				return x.value
			}
		}
	}
	unsupportedIf(s == nil, location(n), "this ORDER BY")
	return e.value(s, n)
}

// orderBy prints ORDER BY with PostgreSQL's NULL ordering. In a top-N query, DuckDB 1.5.6 uses the first key to skip
// table rows. It wrongly follows that key through outer joins, losing matches, and through casts, confusing their
// types.
func (e *expressions) orderBy(s *scope, items []*pg.Node, targets []col, top bool) string {
	var parts []string
	for _, item := range items {
		by := item.GetSortBy()
		v := e.convert.enumRank(parseNumericText(e.sortExpr(s, by.Node, targets)).amount().orText())
		e.convert.checkComparable(v, true)
		if v.konst {
			continue // PostgreSQL accepts a constant sort key; DuckDB does not
		}
		text := v.key()
		if isFloat(v.oid) { // otherwise sorting turns -0 into 0
			text = "(" + text + " + 0.0)"
		} else if top && parts == nil && text != v.stored {
			text = hideFromOptimizer(text)
		}
		e.convert.spend(text)
		parts = append(parts, text+direction(by))
	}
	if len(parts) == 0 {
		return ""
	}
	return " ORDER BY " + strings.Join(parts, ", ")
}

// orderAfterDistinct returns the ORDER BY and LIMIT to apply after DISTINCT, with each sort item replaced by its output
// position.
func (e *expressions) orderAfterDistinct(s *scope, n *pg.SelectStmt, targets []col) *pg.SelectStmt {
	out := &pg.SelectStmt{LimitCount: n.LimitCount, LimitOffset: n.LimitOffset, LimitOption: n.LimitOption}
	for _, item := range n.SortClause {
		item = proto.CloneOf(item)
		by := item.GetSortBy()
		v := e.sortExpr(s, by.Node, targets).orText()
		at := slices.IndexFunc(targets, func(c col) bool { // a cast or COLLATE can change the order without changing the SQL
			d := c.orText()
			return d.sql == v.sql && d.oid == v.oid && d.Collation == v.Collation
		})
		unsupportedIf(at < 0, v.at, "this ORDER BY after DISTINCT")
		by.Node = pg.MakeAConstIntNode(int64(at+1), -1)
		out.SortClause = append(out.SortClause, item)
	}
	return out
}

func direction(by *pg.SortBy) string {
	unsupportedIf(by.SortbyDir == pg.SortByDir_SORTBY_USING, by.Location, "ORDER BY USING")
	descending := by.SortbyDir == pg.SortByDir_SORTBY_DESC
	first := by.SortbyNulls == pg.SortByNulls_SORTBY_NULLS_FIRST ||
		descending && by.SortbyNulls != pg.SortByNulls_SORTBY_NULLS_LAST
	return map[bool]string{true: " DESC", false: " ASC"}[descending] +
		map[bool]string{true: " NULLS FIRST", false: " NULLS LAST"}[first]
}

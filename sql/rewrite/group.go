package rewrite

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

// groupBy sets the scope's grouping and prints the clause.
func (t *translator) groupBy(s *scope, n *pg.SelectStmt) string {
	if len(n.GroupClause) == 0 {
		return ""
	}
	unsupportedIf(n.GroupDistinct, 0, "GROUP BY DISTINCT")
	s.groups = &grouping{exprs: map[string]bool{}, raw: 1}
	items := t.groupItems(s, n, n.GroupClause)
	// PostgreSQL groups by entries of the select list, so a grouping set can leave out one of two equal entries.
	unsupportedIf(s.groups.sets && t.listsGroupedTwice(s, n), 0, "a column of grouping sets that is selected twice")
	s.groups.raw = 0
	return " GROUP BY " + items
}

// listsGroupedTwice reports whether the select list has a grouped column more than once.
func (t *translator) listsGroupedTwice(s *scope, n *pg.SelectStmt) bool {
	listed := map[string]int{}
	for _, target := range n.TargetList {
		switch item := target.GetResTarget().Val; {
		case isStar(item):
			for _, c := range s.star(item.GetColumnRef()) {
				listed[c.sql]++
			}
		case pgquery.Uncast(item).GetColumnRef() != nil: // PostgreSQL drops a cast to the column's own type
			listed[t.exprs.value(s, pgquery.Uncast(item)).sql]++
		}
	}
	for sql := range s.groups.exprs {
		if listed[sql] > 1 {
			return true
		}
	}
	return false
}

func (t *translator) groupItems(s *scope, n *pg.SelectStmt, items []*pg.Node) string {
	return quote.List(items, func(item *pg.Node) string { return t.groupItem(s, n, item) })
}

func (t *translator) groupItem(s *scope, n *pg.SelectStmt, item *pg.Node) string {
	if set := item.GetGroupingSet(); set != nil {
		s.groups.sets = true
		words := map[pg.GroupingSetKind]string{pg.GroupingSetKind_GROUPING_SET_ROLLUP: "ROLLUP ",
			pg.GroupingSetKind_GROUPING_SET_CUBE: "CUBE ", pg.GroupingSetKind_GROUPING_SET_SETS: "GROUPING SETS "}
		return words[set.Kind] + "(" + t.groupItems(s, n, set.Content) + ")"
	}
	if row := item.GetRowExpr(); row != nil {
		return "(" + t.groupItems(s, n, row.Args) + ")"
	}
	v, column := t.groupExpr(s, n, item)
	v = v.orText()
	// When a set omits the expression, its value inside larger expressions depends on the PostgreSQL version.
	refuseIf(s.groups.sets && !column, v.at, "expressions in grouping sets are not supported by the shadow")
	t.convert.checkGroupable(v)
	s.groups.exprs[v.sql] = true
	return v.sql
}

// groupExpr resolves a GROUP BY item as a position, an input column, an output name or an expression, in that order. It
// also reports whether the result is a column.
func (t *translator) groupExpr(s *scope, n *pg.SelectStmt, item *pg.Node) (v value, column bool) {
	if c := item.GetAConst(); c.GetIval() != nil {
		left := int(c.GetIval().Ival) - 1
		for _, target := range n.TargetList {
			item = target.GetResTarget().Val
			if isStar(item) {
				cols := s.star(item.GetColumnRef())
				if left >= 0 && left < len(cols) {
					return cols[left].value, true
				}
				left -= len(cols)
				continue
			}
			if left == 0 {
				return t.exprs.value(s, item), item.GetColumnRef() != nil
			}
			left--
		}
		refuse(c.Location, "GROUP BY position %d is not in select list", c.GetIval().Ival)
	}

	if c := item.GetColumnRef(); len(c.GetFields()) == 1 {
		if _, ok := s.find(pgquery.Strings(c.Fields)); !ok {
			for _, target := range n.TargetList {
				if r := target.GetResTarget(); outputName(r) == pgquery.Last(c.Fields) {
					item = r.Val
					break
				}
			}
		}
	}
	return t.exprs.value(s, item), item.GetColumnRef() != nil
}

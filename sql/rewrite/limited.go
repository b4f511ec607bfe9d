package rewrite

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/types"
)

// A SELECT that returns one row per row of a single table needs only LIMIT plus OFFSET rows. A fallback then copies
// only those, however large the table is.

// limited is such a SELECT, with the sum of LIMIT and OFFSET and the number of conditions in its WHERE.
type limited struct {
	*pg.SelectStmt
	count      *pg.Node
	conditions int
}

// limited finds such SELECTs, by table. A subquery in FROM, such as a view, inherits the limit of the outer SELECT.
func (in *Input) limited(stmt *pg.Node) map[*pg.RangeVar]limited {
	out, counts := map[*pg.RangeVar]limited{}, map[*pg.SelectStmt]*pg.Node{}
	pgquery.Each(stmt, func(n *pg.SelectStmt) {
		if n.LimitCount != nil && n.LimitOption != pg.LimitOption_LIMIT_OPTION_WITH_TIES {
			counts[n] = n.LimitCount
			if n.LimitOffset != nil {
				plus := []*pg.Node{pg.MakeStrNode("+")}
				counts[n] = pg.MakeAExprNode(pg.A_Expr_Kind_AEXPR_OP, plus, asNumeric(n.LimitCount), asNumeric(n.LimitOffset), -1)
			}
		}

		count := counts[n]
		if count == nil || n.LimitCount.GetAConst().GetIsnull() || !constant(count) || len(n.FromClause) != 1 ||
			in.changesRowCount(n) {
			return
		}
		if rv := n.FromClause[0].GetRangeVar(); rv != nil {
			l := limited{n, count, 0}
			if n.WhereClause != nil {
				l.conditions = len(conjuncts(n.WhereClause))
			}
			out[rv] = l
			return
		}

		below := n.FromClause[0].GetRangeSubselect().GetSubquery().GetSelectStmt()
		if below != nil && n.WhereClause == nil && len(n.SortClause) == 0 && below.LimitCount == nil &&
			below.LimitOffset == nil {
			counts[below] = count
		}
	})
	return out
}

// asNumeric casts to numeric, so that any two numbers can be added without overflow.
func asNumeric(n *pg.Node) *pg.Node { return castNode(n, builtInType("numeric")) }

// changesRowCount reports whether a SELECT may return anything other than one row per row that passes WHERE.
func (in *Input) changesRowCount(n *pg.SelectStmt) bool {
	found := len(n.GroupClause)+len(n.DistinctClause) > 0 || n.HavingClause != nil
	for _, item := range slices.Concat(n.TargetList, n.SortClause) {
		pgquery.Walk(item, func(m proto.Message) bool {
			switch m := m.(type) {
			case *pg.FuncCall:
				found = found || m.Over != nil || in.Gathering[pgquery.Last(m.Funcname)]
			case *pg.ColumnRef:
				table, name := dotted(m)
				found = found || table != "" && in.Gathering[name]
			case *pg.A_Indirection:
				found = found || slices.ContainsFunc(fieldNames(m), func(name string) bool { return in.Gathering[name] })
			case *pg.JsonArrayAgg, *pg.JsonObjectAgg:
				found = true
			}
			return !found // also search subqueries, whose aggregates can belong to this query
		})
	}
	return found
}

// first adds the statement's ORDER BY and LIMIT to a part's SELECT. It returns nil if the result cannot be translated.
// columns are the table's column names.
func (l *Fallback) first(sel *pg.Node, by limited, columns []string) *Query {
	var targets []*pg.ResTarget
	for _, t := range by.TargetList {
		r := t.GetResTarget()
		switch {
		case isStar(r.Val):
			for _, name := range columns {
				targets = append(targets, &pg.ResTarget{Val: pgquery.ColumnRef(name)})
			}
		case (hasSubquery(r.Val) || r.Val.GetAIndirection() != nil) && len(by.SortClause) > 0: // its output names or column count are unknown
			return nil
		default:
			targets = append(targets, r)
		}
	}

	sel = proto.CloneOf(sel)
	stmt := sel.GetSelectStmt()
	for _, item := range by.SortClause {
		item = proto.CloneOf(item)
		sort := item.GetSortBy()
		name := pgquery.Last(sort.Node.GetColumnRef().GetFields())
		at := int(sort.Node.GetAConst().GetIval().GetIval()) - 1
		if len(sort.Node.GetColumnRef().GetFields()) == 1 {
			at = slices.IndexFunc(targets, func(r *pg.ResTarget) bool { return outputName(r) == name })
		}
		if at >= 0 && at < len(targets) {
			sort.Node = proto.CloneOf(targets[at].Val)
		}
		if !constant(sort.Node) { // constants do not affect the order
			stmt.SortClause = append(stmt.SortClause, item)
		}
	}

	stmt.LimitCount, stmt.LimitOption = proto.CloneOf(by.count), pg.LimitOption_LIMIT_OPTION_COUNT
	before := l.Constants
	if text, err := deparse(by.count); err == nil && folds(by.count) {
		l.Constants = append(slices.Clone(before), Constant{SQL: text, OID: types.Int8, TypMod: -1})
	}

	q, err := l.part(sel)
	if err != nil {
		l.Constants = before
		return nil
	}
	return q
}

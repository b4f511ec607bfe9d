package rewrite

import (
	"cmp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/lexer"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/sqlerr"
)

// ExpandView replaces a view's name with its definition; Relations then includes the view's tables. secret means that
// rows filtered out by the view must not leak. schemas qualifies the definition's table names, so that the statement's
// WITH queries cannot capture them.
func (q *Query) ExpandView(key, definition string, secret bool, schemas map[string]string) error {
	return q.expand(key, definition, secret, false, schemas)
}

// ExpandParent replaces a table's name with the union of the table and its descendants, except after ONLY.
func (q *Query) ExpandParent(key, union string) error { return q.expand(key, union, false, true, nil) }

func (q *Query) expand(key, definition string, secret, inherited bool, schemas map[string]string) error {
	definition = strings.TrimSuffix(strings.TrimSpace(lexer.RepairCycleMarks(definition)), ";")
	if err := pgquery.Check(definition); err != nil {
		return err
	}
	body := parse(definition)
	if sel := body.GetSelectStmt(); secret && sel != nil && hides(sel) {
		q.hiding = true
		if sel.LimitCount == nil && sel.LimitOffset == nil {
			definition += " OFFSET 0"
			body = parse(definition)
		}
	}

	typed := parse(rowsOf(key, definition))
	if body == nil || typed == nil {
		return sqlerr.New(sqlerr.FeatureNotSupported, "view %s cannot be read", key)
	}
	for _, read := range []*pg.Node{body, typed} {
		tables(read, nil, func(rv *pg.RangeVar) {
			rv.Schemaname = cmp.Or(rv.Schemaname, schemas[rv.Relname])
		})
	}

	whole := wholeRows(q.stmt)
	meant := map[*pg.RangeVar]bool{} // false for other relations
	tables(q.stmt, nil, func(rv *pg.RangeVar) {
		if meant[rv] = nameOf(rv).Key() == key && (rv.Inh || !inherited); meant[rv] {
			q.expanded += len(definition)
		}
	})

	if q.expanded > maxExpanded {
		return sqlerr.New(sqlerr.StatementTooComplex, "the views in the statement expand to more than %d bytes", maxExpanded).
			WithHint("Read each view once, in a WITH query.")
	}
	q.replace(func(rv *pg.RangeVar) *pg.Node {
		if !meant[rv] {
			return nil
		}
		put := body
		if whole[visibleName(rv)] {
			put = typed.GetSelectStmt().FromClause[0]
		}
		put = proto.CloneOf(put)
		moveTo(put, rv.Location)
		return put
	})
	q.collect()
	return nil
}

// moveTo gives the tables and calls in a definition the location of its name, and thereby its FOR SYSTEM_TIME. No other
// node keeps a location, which would be mistaken for one in the statement.
func moveTo(definition *pg.Node, at int32) {
	if at >= 0 {
		at = -at - 2
	}
	relocate(definition, func(int32) int32 { return -1 })
	pgquery.Each(definition, func(read *pg.RangeVar) { read.Location = at })
	pgquery.Each(definition, func(call *pg.FuncCall) { call.Location = at })
}

// replace substitutes queries or functions for table references.
func (q *Query) replace(by func(*pg.RangeVar) *pg.Node) {
	pgquery.Walk(q.stmt, func(m proto.Message) bool {
		n, ok := m.(*pg.Node)
		if !ok || n.GetRangeVar() == nil {
			return true
		}
		if body := by(n.GetRangeVar()); body != nil {
			put(n, body)
		}
		return false
	})
}

// Replaced prints a statement with tables replaced by queries (bodies) or qualified with schemas, both keyed by byte
// offset.
func Replaced(sql string, bodies, schemas map[int]string) (string, error) {
	q, err := Parse(sql, nil)
	if err != nil {
		return "", err
	}

	var failed error
	q.replace(func(rv *pg.RangeVar) *pg.Node {
		body, ok := bodies[int(rv.Location)]
		if !ok {
			rv.Schemaname = cmp.Or(schemas[int(rv.Location)], rv.Schemaname)
			return nil
		}
		stmt := parse(body)
		if stmt == nil {
			failed = sqlerr.New(sqlerr.Internal, "the columns of table \"%s\" at that time could not be described", rv.Relname)
		}
		return stmt
	})

	if failed != nil {
		return "", failed
	}
	text, err := printed(q.stmt)
	if err != nil {
		return "", sqlerr.New(sqlerr.FeatureNotSupported, "statement is not supported AS OF a time when a table's "+
			"columns differed")
	}
	return text, nil
}

// A barrier is OFFSET 0 at the end of a view's definition. It removes no rows, but neither PostgreSQL nor DuckDB pushes
// conditions below it. Nothing is therefore evaluated on the rows that the view hides, where an error could reveal
// their values.

// hides reports whether a view may filter out rows.
func hides(n *pg.SelectStmt) bool {
	if n.Op == pg.SetOperation_SETOP_UNION {
		return hides(n.Larg) || hides(n.Rarg)
	}
	return n.Op != pg.SetOperation_SETOP_NONE || n.WhereClause != nil || n.HavingClause != nil || n.WithClause != nil ||
		blocksPushdown(n) || len(n.FromClause) > 1 || len(n.FromClause) == 1 && n.FromClause[0].GetRangeVar() == nil
}

// hasBarrier reports whether a query ends with a barrier.
func hasBarrier(n *pg.SelectStmt) bool {
	c := n.LimitOffset.GetAConst()
	return n.LimitCount == nil && c != nil && !c.Isnull &&
		(c.GetVal() == nil || c.GetIval() != nil && c.GetIval().Ival == 0)
}

// mayFail reports whether a condition, or a subquery column that a condition could use, can raise an error. If not,
// conditions may be pushed through barriers, which speeds up large scans. The outermost select list is evaluated last
// and does not count.
func mayFail(stmt *pg.SelectStmt) (found bool) {
	pgquery.Walk(stmt, func(n proto.Message) bool {
		switch n := n.(type) {
		case *pg.SelectStmt:
			found = found || fallible(n.WhereClause) || fallible(n.HavingClause)
			for _, item := range n.TargetList {
				found = found || n != stmt && fallible(item.GetResTarget().GetVal())
			}
		case *pg.JoinExpr:
			found = found || fallible(n.Quals)
		case *pg.RangeFunction:
			found = found || slices.ContainsFunc(n.Functions, fallible)
		}
		return !found
	})
	return found
}

var textTypes = set("text varchar bpchar")

// fallible reports whether an expression contains more than constants and comparisons of columns. Aggregates and window
// functions are evaluated above any barrier.
func fallible(n *pg.Node) (found bool) {
	f := constantCache{}
	pgquery.Walk(n, func(n proto.Message) bool {
		switch n := n.(type) {
		case *pg.Node:
			return !found && !f.folds(n)
		case *pg.A_Expr:
			found = found || !cannotFail(n)
		case *pg.SubLink: // its query is checked separately
			found = found || n.SubLinkType != pg.SubLinkType_EXISTS_SUBLINK && n.SubLinkType != pg.SubLinkType_ANY_SUBLINK ||
				fallible(n.Testexpr)
			return false
		case *pg.FuncCall:
			schema, name := qualified(n.Funcname)
			_, aggregates := aggregates[name]
			found = found || n.Over == nil && (schema != "" || !aggregates)
			return false
		case *pg.TypeCast: // a cast to text cannot fail
			found = found || !textTypes[pgquery.Last(n.TypeName.Names)] || len(n.TypeName.ArrayBounds) > 0 || fallible(n.Arg)
			return false
		case *pg.ColumnRef, *pg.A_Const:
			return false
		case *pg.String, *pg.List, *pg.BoolExpr, *pg.NullTest, *pg.BooleanTest, *pg.CaseExpr, *pg.CaseWhen, *pg.CoalesceExpr:
		default:
			found = true
		}
		return !found
	})
	return found
}

// cannotFail reports whether an operator cannot fail. Sums and products inside a view's definition are also accepted:
// the reader does not choose their operands, and an overflow error contains no value.
func cannotFail(n *pg.A_Expr) bool {
	name := pgquery.Last(n.Name)
	switch n.Kind {
	case pg.A_Expr_Kind_AEXPR_LIKE, pg.A_Expr_Kind_AEXPR_ILIKE: // a non-constant pattern may be invalid
		return n.Rexpr.GetAConst() != nil || constant(n.Rexpr)
	case pg.A_Expr_Kind_AEXPR_OP:
		return len(n.Name) == 1 && (comparisons[name] || n.Location < 0 && (name == "+" || name == "-" || name == "*"))
	case pg.A_Expr_Kind_AEXPR_IN, pg.A_Expr_Kind_AEXPR_OP_ANY, pg.A_Expr_Kind_AEXPR_OP_ALL:
		return comparisons[name]
	case pg.A_Expr_Kind_AEXPR_DISTINCT, pg.A_Expr_Kind_AEXPR_NOT_DISTINCT, pg.A_Expr_Kind_AEXPR_NULLIF,
		pg.A_Expr_Kind_AEXPR_BETWEEN, pg.A_Expr_Kind_AEXPR_NOT_BETWEEN:
		return true
	}
	return false
}

// Hiding reports whether the statement reads a view whose filtered rows must not leak.
func (q *Query) Hiding() bool { return q.hiding }

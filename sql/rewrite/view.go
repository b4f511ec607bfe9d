package rewrite

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/lexer"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/sqlerr"
)

// ExpandView puts a view's definition in the place of its name. Relations then names what the view reads. secret says
// that the caller must not learn of rows that the view leaves out. schemas are those of the tables that the
// definition names without one: a WITH query of the statement's must not be taken for one of them.
func (q *Query) ExpandView(key, definition string, secret bool, schemas map[string]string) error {
	return q.expand(key, definition, secret, false, schemas)
}

// ExpandParent puts the union of a table and its descendants in the place of its name, except after ONLY.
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
			if rv.Schemaname == "" {
				rv.Schemaname = schemas[rv.Relname]
			}
		})
	}
	whole := wholeRows(q.stmt)
	meant := map[*pg.RangeVar]bool{} // the others of that name are WITH queries
	tables(q.stmt, nil, func(rv *pg.RangeVar) { meant[rv] = nameOf(rv).Key() == key && (rv.Inh || !inherited) })
	for _, expanded := range meant {
		if expanded {
			q.expanded += len(definition)
		}
	}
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
		at := rv.Location
		if at >= 0 {
			at = -at - 2
		}
		// all tables that a view reads have its place, and no other position is taken for one of the statement's
		relocate(put, func(int32) int32 { return -1 })
		each(put, func(read *pg.RangeVar) { read.Location = at })
		return put
	})
	q.collect()
	return nil
}

// replace puts queries, or functions, in the places of tables' names.
func (q *Query) replace(by func(*pg.RangeVar) *pg.Node) {
	visit(q.stmt, func(m proto.Message) bool {
		n, ok := m.(*pg.Node)
		if !ok || n.GetRangeVar() == nil {
			return true
		}
		body := by(n.GetRangeVar())
		if body != nil {
			put(n, body)
		}
		return false
	})
}

// Replaced prints a statement with queries in the places of the tables at some byte offsets, and with the schemas of
// others.
func Replaced(sql string, bodies, schemas map[int]string) (string, error) {
	q, err := Parse(sql, nil)
	if err != nil {
		return "", err
	}
	var failed error
	q.replace(func(rv *pg.RangeVar) *pg.Node {
		body, ok := bodies[int(rv.Location)]
		if !ok {
			if schema := schemas[int(rv.Location)]; schema != "" {
				rv.Schemaname = schema
			}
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

// A barrier is OFFSET 0 at the end of a view's definition. It leaves no row out, and neither PostgreSQL nor DuckDB
// moves a condition below it, so that nothing is computed for the rows that the view hides: an error would tell of
// them, and show their values.

// hides says that a view may leave out rows of what it reads.
func hides(n *pg.SelectStmt) bool {
	if n.Op == pg.SetOperation_SETOP_UNION {
		return hides(n.Larg) || hides(n.Rarg)
	}
	return n.Op != pg.SetOperation_SETOP_NONE || n.WhereClause != nil || n.HavingClause != nil || n.WithClause != nil ||
		chooses(n) || len(n.FromClause) > 1 || len(n.FromClause) == 1 && n.FromClause[0].GetRangeVar() == nil
}

// barred says that a query ends with a barrier.
func barred(n *pg.SelectStmt) bool {
	c := n.LimitOffset.GetAConst()
	return n.LimitCount == nil && c != nil && !c.Isnull &&
		(c.GetVal() == nil || c.GetIval() != nil && c.GetIval().Ival == 0)
}

// mayFail says that a condition of the statement may fail for some value, be it in an expression that a query within it
// gives a name. Without one, conditions may pass a barrier, and large tables are read by them. What the statement
// itself returns is computed last.
func mayFail(stmt *pg.SelectStmt) (found bool) {
	visit(stmt, func(n proto.Message) bool {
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

// fallible says that an expression is more than constants and comparisons of columns. Aggregates and window functions
// are computed above any barrier.
func fallible(n *pg.Node) (found bool) {
	f := folder{}
	visit(n, func(n proto.Message) bool {
		switch n := n.(type) {
		case *pg.Node:
			return !found && !f.folds(n)
		case *pg.A_Expr:
			found = found || !compares(n)
		case *pg.SubLink: // its query is looked at by itself
			found = found || n.SubLinkType != pg.SubLinkType_EXISTS_SUBLINK && n.SubLinkType != pg.SubLinkType_ANY_SUBLINK ||
				fallible(n.Testexpr)
			return false
		case *pg.FuncCall:
			schema, name := qualified(n.Funcname)
			_, aggregates := aggregates[name]
			found = found || n.Over == nil && (schema != "" || !aggregates)
			return false
		case *pg.TypeCast: // every value has a text
			found = found || !textTypes[last(n.TypeName.Names)] || len(n.TypeName.ArrayBounds) > 0 || fallible(n.Arg)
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

// compares says that an operator cannot fail. Sums and products that a view's definition names are let pass: who reads
// the view does not choose what is added, and what is too large has no value in its error.
func compares(n *pg.A_Expr) bool {
	name := last(n.Name)
	switch n.Kind {
	case pg.A_Expr_Kind_AEXPR_LIKE, pg.A_Expr_Kind_AEXPR_ILIKE: // a pattern of each row's may be wrong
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

// Hiding says that the statement reads a view which leaves out rows that the caller must not learn of.
func (q *Query) Hiding() bool { return q.hiding }

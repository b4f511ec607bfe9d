package risk

import (
	"slices"
	"strconv"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// predicate is a conjunct of a CHECK constraint: a comparison of a column with constants, or IS NOT NULL.
type predicate struct {
	column string
	op     string // =, >=, <, ...; IN for a list; isNotNull
	values []string
}

const isNotNull = "IS NOT NULL"

// implies reports whether p equals w, or allows only values that w allows.
func (p predicate) implies(w predicate, zone *time.Location) bool {
	same := func(a, b string) bool { return sameConstant(a, b, zone) }
	if p.column != w.column {
		return false
	}
	if w.op == "IN" && (p.op == "IN" || p.op == "=") {
		return !slices.ContainsFunc(p.values, func(v string) bool {
			return !slices.ContainsFunc(w.values, func(o string) bool { return same(v, o) })
		})
	}
	return p.op == w.op && slices.EqualFunc(p.values, w.values, same)
}

// conjuncts splits a CHECK expression into predicates. Unsupported conjuncts are safe to omit, because they can only
// narrow the others.
func conjuncts(check string) []predicate {
	return conjunctsOf(pgquery.First("SELECT WHERE " + check).GetSelectStmt().GetWhereClause())
}

func conjunctsOf(n *pg.Node) (out []predicate) {
	switch e := n.GetNode().(type) {
	case *pg.Node_BoolExpr:
		if e.BoolExpr.Boolop == pg.BoolExprType_AND_EXPR {
			for _, a := range e.BoolExpr.Args {
				out = append(out, conjunctsOf(a)...)
			}
		}
	case *pg.Node_NullTest:
		if column := columnOf(e.NullTest.Arg); column != "" && e.NullTest.Nulltesttype == pg.NullTestType_IS_NOT_NULL {
			return []predicate{{column: column, op: isNotNull}}
		}
	case *pg.Node_AExpr:
		column, op := columnOf(e.AExpr.Lexpr), pgquery.Last(e.AExpr.Name)
		if e.AExpr.Kind == pg.A_Expr_Kind_AEXPR_OP_ANY || e.AExpr.Kind == pg.A_Expr_Kind_AEXPR_IN {
			op = "IN"
		}
		if values, ok := constants(items(e.AExpr.Rexpr)); ok && column != "" {
			return []predicate{{column: column, op: op, values: values}}
		}
	}
	return out
}

// columnOf returns the name of a column with optional casts, or "" for any other expression.
func columnOf(n *pg.Node) string { return pgquery.Last(pgquery.Uncast(n).GetColumnRef().GetFields()) }

// items returns the elements of a list or array, or else the expression itself.
func items(n *pg.Node) []*pg.Node {
	n = pgquery.Uncast(n)
	if list := n.GetList().GetItems(); list != nil {
		return list
	}
	if a := n.GetAArrayExpr(); a != nil {
		return a.Elements
	}
	return []*pg.Node{n}
}

// constants returns constants as text. ok is false if any item is not a constant.
func constants(list []*pg.Node) (out []string, ok bool) {
	for _, n := range list {
		v, ok := constant(pgquery.Uncast(n).GetAConst()) // the parser folds a minus sign into a number
		if !ok {
			return nil, false
		}
		out = append(out, v)
	}
	return out, true
}

func constant(n *pg.A_Const) (string, bool) {
	switch c := n.GetVal().(type) {
	case *pg.A_Const_Ival:
		return strconv.Itoa(int(c.Ival.Ival)), true
	case *pg.A_Const_Fval:
		return c.Fval.Fval, true
	case *pg.A_Const_Sval:
		return c.Sval.Sval, true
	case *pg.A_Const_Boolval:
		return strconv.FormatBool(c.Boolval.Boolval), true
	}
	return "", false
}

// layouts are the common formats of date and time constants.
var layouts = []string{"2006-01-02 15:04:05-07", "2006-01-02 15:04:05-07:00", "2006-01-02 15:04:05",
	"2006-01-02 15:04", "2006-01-02"}

// sameConstant reports whether two constants are certainly equal as text, numbers or times. zone applies to times
// without one.
func sameConstant(a, b string, zone *time.Location) bool {
	if a == b {
		return true
	}
	if x, err := strconv.ParseFloat(a, 64); err == nil {
		y, err := strconv.ParseFloat(b, 64)
		return err == nil && x == y
	}
	x, y := parseTime(a, zone), parseTime(b, zone)
	return !x.IsZero() && x.Equal(y)
}

// parseTime parses a constant as a time, or returns zero.
func parseTime(s string, zone *time.Location) time.Time {
	for _, l := range layouts {
		if t, err := time.ParseInLocation(l, s, zone); err == nil {
			return t
		}
	}
	return time.Time{}
}

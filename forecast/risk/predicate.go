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
	column  string
	notNull bool
	op      string // =, >=, <, ...; IN for a list
	values  []string
}

// implies reports whether p equals w, or allows only values that w allows.
func (p predicate) implies(w predicate, zone *time.Location) bool {
	same := func(a, b string) bool { return sameConstant(a, b, zone) }
	if p.column != w.column || p.notNull != w.notNull {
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
	tree, err := pgquery.Parse("SELECT " + check)
	if err != nil || check == "" {
		return nil
	}
	return conjunctsOf(tree.Stmts[0].Stmt.GetSelectStmt().TargetList[0].GetResTarget().Val)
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
		if column := pgquery.Last(pgquery.Uncast(e.NullTest.Arg).GetColumnRef().GetFields()); column != "" &&
			e.NullTest.Nulltesttype == pg.NullTestType_IS_NOT_NULL {
			return []predicate{{column: column, notNull: true}}
		}
	case *pg.Node_AExpr:
		column, op := pgquery.Last(pgquery.Uncast(e.AExpr.Lexpr).GetColumnRef().GetFields()), pgquery.Last(e.AExpr.Name)
		if e.AExpr.Kind == pg.A_Expr_Kind_AEXPR_OP_ANY || e.AExpr.Kind == pg.A_Expr_Kind_AEXPR_IN {
			op = "IN"
		}
		if values, ok := constants(items(e.AExpr.Rexpr)); ok && column != "" {
			return []predicate{{column: column, op: op, values: values}}
		}
	}
	return out
}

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
		v, ok := constant(pgquery.Uncast(n))
		if !ok {
			return nil, false
		}
		out = append(out, v)
	}
	return out, true
}

func constant(n *pg.Node) (string, bool) {
	if e := n.GetAExpr(); e != nil && e.Lexpr == nil && pgquery.Last(e.Name) == "-" {
		v, ok := constant(e.Rexpr)
		return "-" + v, ok
	}
	switch c := n.GetAConst().GetVal().(type) {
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

// zoneOf loads a time zone, defaulting to UTC if the name is unknown.
func zoneOf(name string) *time.Location {
	zone, err := time.LoadLocation(name)
	if err != nil {
		return time.UTC
	}
	return zone
}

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

package statement

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
)

// reader determines how the parameters of one statement are used.
type reader struct {
	sql       *editor
	params    map[int32]*Parameter
	nullTests []nullTest
	negated   bool      // inside an odd number of NOTs
	around    []operand // enclosing expressions, outermost first
	out       Statement
}

// use describes how an expression's value is used. It is recorded if the expression is a parameter.
type use = Parameter

// on returns the use with its column set.
func (u Parameter) on(c column) use {
	u.Column, u.Relations = c.name, c.relations
	return u
}

func (r *reader) each(nodes []*pg.Node, sc *scope) {
	for _, n := range nodes {
		r.expr(n, sc, use{})
	}
}

func (r *reader) expr(node *pg.Node, sc *scope, u use) {
	if node == nil {
		return
	}
	if node.GetAExpr() != nil || node.GetFuncCall() != nil || node.GetCoalesceExpr() != nil {
		r.around = append(r.around, operand{node, sc})
		defer func() { r.around = r.around[:len(r.around)-1] }()
	}

	switch n := node.Node.(type) {
	case *pg.Node_BoolExpr:
		outer := r.negated
		r.negated = outer != (n.BoolExpr.Boolop == pg.BoolExprType_NOT_EXPR)
		r.each(n.BoolExpr.Args, sc)
		r.negated = outer
	case *pg.Node_SqlvalueFunction:
		r.sql.clock(node, int(n.SqlvalueFunction.Location))
	case *pg.Node_ColumnRef:
		r.reference(n.ColumnRef, sc)
		r.passToValues(pgquery.Strings(n.ColumnRef.Fields), sc, u)
	case *pg.Node_ParamRef:
		r.parameter(n.ParamRef, u)
	case *pg.Node_TypeCast:
		r.sql.literal(n.TypeCast)
		u.List = u.List || len(n.TypeCast.TypeName.ArrayBounds) > 0
		r.expr(n.TypeCast.Arg, sc, u)
	case *pg.Node_AArrayExpr:
		r.elements(n.AArrayExpr, sc, u)
	case *pg.Node_AExpr:
		r.operation(n.AExpr, sc, u)
	case *pg.Node_FuncCall:
		r.sql.clock(node, int(n.FuncCall.Location))
		r.call(n.FuncCall, sc, u)
	case *pg.Node_SubLink:
		outer := r.around
		r.around = nil
		r.subquery(n.SubLink, sc)
		r.around = outer
	case *pg.Node_CaseExpr:
		r.cases(n.CaseExpr, sc, u)
	case *pg.Node_CoalesceExpr:
		for _, a := range n.CoalesceExpr.Args {
			r.expr(a, sc, u)
		}
	case *pg.Node_NullTest:
		if p := n.NullTest.Arg.GetParamRef(); p != nil {
			r.nullTests = append(r.nullTests, nullTest{p, n.NullTest, sc})
		}
		r.expr(n.NullTest.Arg, sc, use{})
	case *pg.Node_RowExpr: // row comparisons are handled in plain
		for _, a := range n.RowExpr.Args {
			r.sql.cast(a, "text")
			r.expr(a, sc, use{})
		}
	case *pg.Node_SelectStmt:
		r.query(node, sc, nil)
	default:
		r.inside(node, sc)
	}
}

// inside visits the expressions nested in any other kind of node.
func (r *reader) inside(parent proto.Message, sc *scope) {
	pgquery.Walk(parent, func(m proto.Message) bool {
		if n, ok := m.(*pg.Node); ok && m != parent {
			r.expr(n, sc, use{})
			return false
		}
		return true
	})
}

var commutators = map[string]string{"<": ">", "<=": ">=", ">": "<", ">=": "<=", "=": "=", "<>": "<>"}

// operation visits a comparison or an arithmetic expression. In a comparison, each side determines the use of the
// other.
func (r *reader) operation(e *pg.A_Expr, sc *scope, u use) {
	op := pgquery.Last(e.Name)
	switch e.Kind {
	case pg.A_Expr_Kind_AEXPR_IN:
		r.in(e, sc)
	case pg.A_Expr_Kind_AEXPR_BETWEEN, pg.A_Expr_Kind_AEXPR_BETWEEN_SYM, pg.A_Expr_Kind_AEXPR_NOT_BETWEEN,
		pg.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		r.expr(e.Lexpr, sc, use{})
		for i, bound := range e.Rexpr.GetList().Items {
			r.expr(bound, sc, r.compared(e.Lexpr, sc, Range, [...]string{">=", "<="}[i]))
		}
	case pg.A_Expr_Kind_AEXPR_OP_ANY, pg.A_Expr_Kind_AEXPR_OP_ALL:
		r.expr(e.Lexpr, sc, use{})
		other := r.compared(e.Lexpr, sc, In, op)
		other.List = true
		r.expr(e.Rexpr, sc, other)
	case pg.A_Expr_Kind_AEXPR_LIKE, pg.A_Expr_Kind_AEXPR_ILIKE, pg.A_Expr_Kind_AEXPR_SIMILAR:
		word := map[pg.A_Expr_Kind]string{pg.A_Expr_Kind_AEXPR_LIKE: "LIKE", pg.A_Expr_Kind_AEXPR_ILIKE: "ILIKE",
			pg.A_Expr_Kind_AEXPR_SIMILAR: "SIMILAR TO"}[e.Kind]
		if strings.HasPrefix(op, "!") || op == "<>" {
			word = "NOT " + word
		}
		r.expr(e.Lexpr, sc, use{})
		r.expr(e.Rexpr, sc, r.compared(e.Lexpr, sc, Pattern, word))
	default:
		r.plain(e, op, sc, u)
	}
}

// plain visits x op y.
func (r *reader) plain(e *pg.A_Expr, op string, sc *scope, u use) {
	if e.Kind == pg.A_Expr_Kind_AEXPR_DISTINCT {
		op = "<>"
	}
	place := Other
	switch {
	case op == "=" || op == "<>":
		place = Equal
	case commutators[op] != "":
		place = Range
	case strings.Contains(op, "~"):
		place = Pattern
	}

	if left, right := e.Lexpr.GetRowExpr(), e.Rexpr.GetRowExpr(); place != Other && left != nil && right != nil {
		for i := range min(len(left.Args), len(right.Args)) {
			pair := &pg.A_Expr{Kind: e.Kind, Name: e.Name, Lexpr: left.Args[i], Rexpr: right.Args[i]}
			r.plain(pair, op, sc, u)
		}
		return
	}
	if op == "=" {
		r.join(sc.referred(e.Lexpr), sc.referred(e.Rexpr))
	}

	if place != Other {
		r.expr(e.Lexpr, sc, r.compared(e.Rexpr, sc, place, commutators[op]))
		r.expr(e.Rexpr, sc, r.compared(e.Lexpr, sc, place, op))
		return
	}
	r.sql.typeArithmetic(e, op)
	if !slices.Contains([]string{"+", "-", "*", "/", "%", "||"}, op) {
		u = use{}
	}

	if op == "||" && u.Place == Pattern && !r.withinConcatenation() {
		r.wildcards(concatenation(e))
	}
	if u.Place != Other && op != "||" && u.Distance == "" {
		u.Distance = op
	}
	r.expr(e.Lexpr, sc, u)
	r.expr(e.Rexpr, sc, u)
}

func (r *reader) in(e *pg.A_Expr, sc *scope) {
	r.expr(e.Lexpr, sc, use{})
	items := e.Rexpr.GetList().Items
	if len(items) == 1 && items[0].GetParamRef() != nil && e.Lexpr.GetRowExpr() == nil {
		r.sql.anyOf(e)
		u := r.compared(e.Lexpr, sc, In, pgquery.Last(e.Name))
		u.List = true
		r.expr(items[0], sc, u)
		return
	}
	for i, item := range items {
		left, right := []*pg.Node{e.Lexpr}, []*pg.Node{item}
		if rows := e.Lexpr.GetRowExpr(); rows != nil && item.GetRowExpr() != nil {
			left, right = rows.Args, item.GetRowExpr().Args
		}
		for j := range min(len(left), len(right)) {
			u := r.compared(left[j], sc, In, pgquery.Last(e.Name))
			u.Element = i
			r.expr(right[j], sc, u)
		}
	}
}

// compared returns the use of a value that is compared with the expression with.
func (r *reader) compared(with *pg.Node, sc *scope, place Place, operator string) use {
	u := use{Place: place, Operator: operator}
	refs, free := columns(with)
	if len(refs) > 0 {
		u = u.on(sc.resolve(refs[0].Fields))
	}
	if with.GetColumnRef() == nil && u.Column != "" && free && len(refs) == 1 {
		copied := proto.CloneOf(with)
		pgquery.Each(copied, func(ref *pg.ColumnRef) { ref.Fields = []*pg.Node{pg.MakeStrNode(u.Column)} })
		u.Expression, _ = pgquery.DeparseExpression(copied) // empty on failure
	}
	return u
}

// columns returns the column references in an expression, and whether it is free of parameters, subqueries, aggregates
// and window functions.
func columns(node *pg.Node) (refs []*pg.ColumnRef, free bool) {
	free = true
	pgquery.Walk(node, func(m proto.Message) bool {
		switch n := m.(type) {
		case *pg.ColumnRef:
			refs = append(refs, n)
			return false
		case *pg.ParamRef, *pg.SubLink:
			free = false
			return false
		case *pg.FuncCall:
			free = free && !slices.Contains(aggregates, pgquery.Last(n.Funcname)) && n.Over == nil
		}
		return true
	})
	return refs, free
}

// elements visits ARRAY[...]. Its parameters get a use only if the array's type is known.
func (r *reader) elements(a *pg.A_ArrayExpr, sc *scope, u use) {
	if u.List && len(a.Elements) == 1 && isParam(a.Elements[0]) {
		r.sql.array(a)
		r.expr(a.Elements[0], sc, u)
		return
	}
	for i, e := range a.Elements {
		inner := use{}
		if u.Place == In {
			inner = u
			inner.List, inner.Element = false, i
		}
		inner.InArray = true
		r.expr(e, sc, inner)
	}
}

func (r *reader) subquery(l *pg.SubLink, sc *scope) {
	if l.Testexpr == nil {
		r.query(l.Subselect, sc, nil)
		return
	}
	tested := []*pg.Node{l.Testexpr}
	if row := l.Testexpr.GetRowExpr(); row != nil {
		tested = row.Args
	}

	var uses []use
	if l.Subselect.GetSelectStmt().GetValuesLists() != nil {
		for _, n := range tested {
			uses = append(uses, r.compared(n, sc, In, "="))
		}
	}
	d := r.query(l.Subselect, sc, uses)
	for i, n := range tested {
		u := use{Place: Equal, Operator: "="}
		if i < len(d.targets) {
			selected := d.scope.referred(d.targets[i].GetResTarget().GetVal())
			u = u.on(selected)
			r.join(sc.referred(n), selected)
		}
		r.expr(n, sc, u)
	}
}

package statement

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

type operand struct {
	node  *pg.Node
	scope *scope
}

// parameter records the use of a parameter, unless a more informative use is already known.
func (r *reader) parameter(p *pg.ParamRef, u use) {
	old := r.params[p.Number]
	if old != nil && (old.Place == Wildcard || old.Place != Part && old.Column != "" || old.Ordinal > 0) {
		return
	}
	if u.column.name == "" && u.distance == "" && u.place <= In {
		u = r.nearestColumn(u)
	}
	if old != nil && (u.place == Other || u.place == Part && old.Place != Other && u.operator == "") {
		return
	}
	negative := u.operator == "<>" || strings.HasPrefix(u.operator, "!") || strings.HasPrefix(u.operator, "NOT ")
	r.params[p.Number] = &Parameter{Number: int(p.Number), Place: u.place, Operator: u.operator, Column: u.column.name,
		Relations: u.column.relations, Expression: u.expression, Ordinal: u.ordinal, Element: u.element, List: u.list,
		Distance: u.distance, Negated: r.negated != negative, InArray: u.inArray}
}

// nearestColumn associates a parameter that is not compared with a column with the first column of the closest enclosing
// expression.
func (r *reader) nearestColumn(u use) use {
	for _, o := range slices.Backward(r.around) {
		refs, _ := columns(o.node)
		if len(refs) == 0 {
			continue
		}
		e := o.node.GetAExpr()
		part := use{place: Part, operator: pgquery.Last(e.GetName()), column: o.scope.resolve(refs[0].Fields), inArray: u.inArray}
		for e = e.GetLexpr().GetAExpr(); pgquery.Last(e.GetName()) == "->"; e = e.Lexpr.GetAExpr() {
			part.element++
		}
		if part.column.name != "" {
			return part
		}
		break
	}
	return u
}

// wildcards marks the ends of a concatenated pattern, as in '%' || $1 || '%' and $1 || '%'.
func (r *reader) wildcards(parts []*pg.Node) {
	for i, n := range parts {
		if isParam(n) && (i > 0 && i == len(parts)-1 || i == 0 && len(parts) > 2) {
			r.parameter(n.GetParamRef(), use{place: Wildcard})
		}
	}
}

func concatenation(e *pg.A_Expr) []*pg.Node {
	if left := e.Lexpr.GetAExpr(); pgquery.Last(left.GetName()) == "||" {
		return append(concatenation(left), e.Rexpr)
	}
	return []*pg.Node{e.Lexpr, e.Rexpr}
}

// withinConcatenation reports whether the current expression is an operand of ||.
func (r *reader) withinConcatenation() bool {
	n := len(r.around)
	return n > 1 && pgquery.Last(r.around[n-2].node.GetAExpr().GetName()) == "||"
}

package statement

import (
	"slices"
	"strconv"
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
	if u.Column == "" && u.Distance == "" && u.Place <= In {
		u = r.nearestColumn(u)
	}
	if old != nil && (u.Place == Other || u.Place == Part && old.Place != Other && u.Operator == "") {
		return
	}
	negative := u.Operator == "<>" || strings.HasPrefix(u.Operator, "!") || strings.HasPrefix(u.Operator, "NOT ")
	u.Number, u.Negated = int(p.Number), r.negated != negative
	r.params[p.Number] = &u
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
		part := use{Place: Part, Operator: pgquery.Last(e.GetName()), InArray: u.InArray}.on(o.scope.resolve(refs[0].Fields))
		for e = e.GetLexpr().GetAExpr(); pgquery.Last(e.GetName()) == "->"; e = e.Lexpr.GetAExpr() {
			part.Element++
		}
		if part.Column != "" {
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
			r.parameter(n.GetParamRef(), use{Place: Wildcard})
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

// passToValues gives the use of a column of a VALUES list to the parameters in that column, also through subqueries.
func (r *reader) passToValues(names []string, sc *scope, u use) {
	name := names[len(names)-1]
	for _, src := range sc.sources {
		if src.derived == nil || len(names) > 1 && names[0] != src.name {
			continue
		}
		if inner := src.derived.sourceOf(name); inner != nil {
			r.passToValues(inner, src.derived.scope, u)
		}
		position := slices.Index(pgquery.Strings(src.derived.aliases), name)
		if position < 0 {
			continue
		}

		for i, row := range src.derived.rows {
			if p := pgquery.Uncast(at(row.GetList().Items, position)).GetParamRef(); p != nil {
				u.Element = i
				r.parameter(p, u)
			}
		}
	}
}

// sourceOf returns the reference with which a subquery passes on a column under the same name, or nil.
func (d *derived) sourceOf(name string) []string {
	for _, n := range d.targets {
		fields := n.GetResTarget().GetVal().GetColumnRef().GetFields()
		switch {
		case len(fields) == 0 || len(d.aliases) > 0 || n.GetResTarget().Name != "":
		case len(fields) == 1 && fields[0].GetAStar() != nil:
			return []string{name}
		case pgquery.Last(fields) == name:
			return pgquery.Strings(fields)
		}
	}
	return nil
}

// ParametersNear returns the numbers of the parameters in SQL, ordered by their distance from an offset.
func (s Statement) ParametersNear(offset int) (numbers []int) {
	tokens, _ := pgquery.Tokens(s.SQL) // it has been parsed
	distance := func(t *pg.ScanToken) int { return max(int(t.Start)-offset, offset-int(t.Start)) }
	slices.SortStableFunc(tokens, func(a, b *pg.ScanToken) int { return distance(a) - distance(b) })
	for _, t := range tokens {
		if n, _ := strconv.Atoi(s.SQL[t.Start+1 : t.End]); t.Token == pg.Token_PARAM {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

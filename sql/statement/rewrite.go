package statement

import (
	"regexp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/lexer"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

// Rename returns the statement's original text with other names. The keys are indexes in Relations and References.
func (s Statement) Rename(relations map[int]Relation, columns map[int]string) string {
	x := editor{text: s.original}
	tokens := lexer.Scan(s.original)
	find := func(name string, location int32) lexer.Token {
		for i, t := range tokens {
			if t.From >= int(location) && t.Value == name && !at(tokens, i+1).Is(".") {
				return t
			}
		}
		return lexer.Token{}
	}

	for i, name := range columns {
		if ref := s.References[i]; ref.location > 0 {
			t := find(ref.Column, ref.location)
			x.replace(t.From, t.To, quote.Ident(name))
		}
	}

	for i, to := range relations {
		old := s.Relations[i].node
		name := quote.Qualified(to.Schema, to.Name)
		if old.Alias == nil && to.Name != old.Relname {
			name += " AS " + quote.Ident(old.Relname)
		}
		x.replace(int(old.Location), find(old.Relname, old.Location).To, name)

		// schema.table.column would no longer match.
		for k, t := range tokens {
			if t.Value == old.Schemaname && at(tokens, k+1).Is(".") && at(tokens, k+3).Is(".") {
				x.replace(t.From, tokens[k+1].To, "")
			}
		}
	}
	return x.edited()
}

var parameterNumber = regexp.MustCompile(`\$\d+`)

// MergeKeys returns the original text, in which every repetition of a grouping or sort key has the same parameters.
// GROUP BY and DISTINCT require that, but normalization gives each constant its own number.
func (s Statement) MergeKeys() string {
	x := editor{text: s.original}
	x.tokens, _ = pgquery.Tokens(x.text) // it has been parsed
	pgquery.Each(pgquery.First(x.text), func(query *pg.SelectStmt) {
		keys := map[string][]*pg.ParamRef{}
		for _, key := range slices.Concat(query.SortClause, query.DistinctClause, query.GroupClause) {
			if sort := key.GetSortBy(); sort != nil {
				key = sort.Node
			} else if position := key.GetAConst().GetIval().GetIval(); position > 0 {
				key = at(query.TargetList, int(position)-1).GetResTarget().GetVal()
			}
			shape, params := shapeOf(key)
			keys[shape] = params
		}

		for _, item := range slices.Concat(query.TargetList, query.SortClause, query.DistinctClause, query.GroupClause,
			[]*pg.Node{query.HavingClause}) {
			pgquery.Each(item, func(n *pg.Node) {
				shape, params := shapeOf(n)
				for i, p := range keys[shape] {
					x.replace(int(params[i].Location), x.end(params[i]), x.text[p.Location:x.end(p)])
				}
			})
		}
	})
	return x.edited()
}

// shapeOf returns the text of a computed value without parameter numbers, and its parameters.
func shapeOf(n *pg.Node) (shape string, params []*pg.ParamRef) {
	n = pgquery.Uncast(n)
	if n.GetFuncCall() == nil && n.GetAExpr() == nil && n.GetCaseExpr() == nil && n.GetCoalesceExpr() == nil {
		return "", nil
	}
	text, err := pgquery.DeparseExpression(n)
	if err != nil {
		return "", nil
	}
	pgquery.Each(n, func(p *pg.ParamRef) { params = append(params, p) })
	return parameterNumber.ReplaceAllString(text, "?"), params
}

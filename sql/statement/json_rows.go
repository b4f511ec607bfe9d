package statement

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

var jsonRowFunctions = []string{"json_to_record", "json_to_recordset", "jsonb_to_record", "jsonb_to_recordset"}

// withoutJSONRows replaces the rows that a statement gets as a JSON parameter, as from PostgREST, with one row that has a
// new parameter for each column. The use of these parameters can then be followed like that of any other.
func (x *editor) withoutJSONRows(statement *pg.Node) (text string, found bool) {
	rows := editor{text: x.text, tokens: x.tokens}
	next := x.highestParameter() + 1
	pgquery.Each(statement, func(f *pg.RangeFunction) {
		call := f.Functions[0].GetList().GetItems()[0].GetFuncCall()
		isJSONRow := slices.Contains(jsonRowFunctions, pgquery.Last(call.GetFuncname())) && len(f.Coldeflist) > 0 && !f.IsRowsfrom
		if isJSONRow && len(call.Args) == 1 && isGiven(call.Args[0], statement) {
			rows.replaceJSONRow(f, call, next)
			next += len(f.Coldeflist)
		}
	})
	return rows.edited(), len(rows.edits) > 0
}

func (x *editor) highestParameter() (highest int) {
	for i, t := range x.tokens {
		if t.Token == pg.Token_PARAM {
			number, _ := strconv.Atoi(x.word(i)[1:]) // the server rejects a number that is too large
			highest = max(highest, number)
		}
	}
	return highest
}

// isGiven reports whether an expression depends on parameters and on no table. It may use the columns of subqueries for
// which the same holds.
func isGiven(expression, statement *pg.Node) bool {
	given := map[string]bool{}
	dependsOnlyOnParameters := func(n *pg.Node) bool {
		var hasParameter, hasRows bool
		pgquery.Each(n, func(*pg.ParamRef) { hasParameter = true })
		pgquery.Each(n, func(*pg.RangeVar) { hasRows = true })
		pgquery.Each(n, func(ref *pg.ColumnRef) {
			isOfGiven := len(ref.Fields) == 2 && given[pgquery.Strings(ref.Fields)[0]]
			hasParameter = hasParameter || isOfGiven
			hasRows = hasRows || !isOfGiven
		})
		return hasParameter && !hasRows
	}

	pgquery.Each(statement, func(s *pg.RangeSubselect) {
		given[s.GetAlias().GetAliasname()] = dependsOnlyOnParameters(s.Subquery)
	})
	return dependsOnlyOnParameters(expression)
}

// replaceJSONRow turns json_to_record(...) AS r (id int) into (VALUES ($first::int)) AS r (id).
func (x *editor) replaceJSONRow(f *pg.RangeFunction, call *pg.FuncCall, first int) {
	var values, names []string
	var end int // the token after a column's definition
	for i, node := range f.Coldeflist {
		column := node.GetColumnDef()
		start := x.token(int(column.TypeName.Location))
		end = min(x.find(start, pg.Token_ASCII_44), x.find(start, pg.Token_ASCII_41))
		values = append(values, fmt.Sprintf("$%d::%s", first+i, x.text[x.tokens[start].Start:x.tokens[end-1].End]))
		names = append(names, quote.Ident(column.Colname))
	}

	alias := pgquery.Last(call.Funcname)
	if f.Alias != nil {
		alias = f.Alias.Aliasname
	}
	x.replace(int(call.Location), int(x.tokens[end].End),
		fmt.Sprintf("(VALUES (%s)) AS %s (%s)", strings.Join(values, ", "), quote.Ident(alias), strings.Join(names, ", ")))
}

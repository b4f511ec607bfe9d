package rewrite

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
)

// Call is a call of a function in FROM.
type Call struct {
	Schema, Name, Alias string
	Args                int
	Ordinality          bool
	WholeRow            bool     // the statement may use the alias as a value
	Columns, Types      []string // the column definition list
}

// Function is what replaces a Call. Query is "SELECT ... FROM (SELECT NULL::type, ...) JOIN ... JOIN (SELECT) ...", in
// which the NULLs stand for the arguments, named "$1" and so on, and the empty SELECT for Body.
type Function struct {
	Query, Body string
	Schemas     map[string]string // of the tables that the body names without one
}

// Inlined reports whether the body of a function has replaced a call.
func (q *Query) Inlined() bool { return q.inlined }

// Inline replaces calls in FROM with the bodies of the functions, so that these read captured rows. define returns nil
// for a function that must remain a call. Calls in the bodies are left for the next Inline.
func (q *Query) Inline(define func(Call) *Function) (changed bool) {
	whole := wholeRows(q.stmt)
	pgquery.Walk(q.stmt, func(m proto.Message) bool {
		n, _ := m.(*pg.Node)
		from := n.GetRangeFunction()
		if len(from.GetFunctions()) != 1 || q.expanded > maxExpanded {
			return true
		}
		items := from.Functions[0].GetList().GetItems()
		call := items[0].GetFuncCall()
		if call == nil || slices.ContainsFunc(call.Args, func(a *pg.Node) bool { return a.GetNamedArgExpr() != nil }) {
			return true
		}

		c := Call{Args: len(call.Args), Ordinality: from.Ordinality}
		c.Schema, c.Name = qualified(call.Funcname)
		c.Alias = cmp.Or(from.Alias.GetAliasname(), c.Name)
		c.WholeRow = whole[c.Alias]
		for _, item := range slices.Concat(from.Coldeflist, items[1].GetList().GetItems()) {
			d := item.GetColumnDef()
			cast, err := deparse(castNode(pgquery.ColumnRef("c"), d.TypeName))
			if err != nil || d.CollClause != nil {
				return true
			}
			c.Columns, c.Types = append(c.Columns, d.Colname), append(c.Types, strings.TrimPrefix(cast, "c::"))
		}

		query := define(c).query(call)
		if query == nil || c.WholeRow && cmp.Or(pgquery.Last(from.Alias.GetColnames()), c.Alias) != c.Alias {
			return true
		}
		from.Lateral, from.Alias = true, &pg.Alias{Aliasname: c.Alias, Colnames: from.Alias.GetColnames()}
		put(n, query)
		q.expanded, q.inlined, changed = q.expanded+proto.Size(query), true, true
		return false
	})
	q.collect()
	return changed
}

// query returns the rows of a call, or nil if it cannot.
func (f *Function) query(call *pg.FuncCall) *pg.Node {
	if f == nil {
		return nil
	}
	query := parse(f.Query)
	body, err := Parse(f.Body, nil)
	if query == nil || err != nil || body.Kind != Select {
		return nil
	}

	// For the name of a whole row, PostgreSQL would prefer a column of the calling query.
	whole := wholeRows(body.stmt)
	if anywhere(body.stmt, func(rv *pg.RangeVar) bool { return whole[visibleName(rv)] }) ||
		anywhere(body.stmt, func(a *pg.Alias) bool { return whole[a.Aliasname] }) {
		return nil
	}
	pgquery.Each(body.stmt, func(n *pg.Node) {
		if p := n.GetParamRef(); p != nil {
			n.Node = pgquery.ColumnRef(fmt.Sprint("$", p.Number)).Node
		}
	})

	tables(body.stmt, nil, func(rv *pg.RangeVar) { rv.Schemaname = cmp.Or(rv.Schemaname, f.Schemas[rv.Relname]) })
	join := query.GetSelectStmt().FromClause[0].GetJoinExpr()
	join.Rarg.GetRangeSubselect().Subquery = body.stmt
	moveTo(query, call.Location)
	for i, t := range join.Larg.GetJoinExpr().Larg.GetRangeSubselect().Subquery.GetSelectStmt().TargetList {
		t.GetResTarget().Val.GetTypeCast().Arg = call.Args[i]
	}
	return query
}

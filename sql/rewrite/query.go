// Package rewrite turns PostgreSQL's SELECT into DuckDB's. It knows the type of every expression and prints new text
// node by node, so what it does not know is refused: the same answer or none. The engine calls it with what the
// mirror said of relations, parameters and constants. It runs nothing and must not guess.
package rewrite

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/ast"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/sqlerr"
)

// Kind says where a statement may go.
type Kind uint8

// The kinds. Mirror statements run on the mirror whatever they name; Select and Wrapped do so unless they touch the
// shadow. Wrapped statements hold a query: EXPLAIN, DECLARE, PREPARE, COPY TO. Write is everything that would change
// something.
const (
	Mirror Kind = iota
	Select
	Wrapped
	Write
)

// RelationName names a table as the statement does.
type RelationName struct {
	Schema, Name string
	Location     int // byte offset; that of its view, as -offset-2, for one that a view reads
	Only         bool
}

// FunctionName names a function as the statement does; pg_catalog is no schema.
type FunctionName struct{ Schema, Name string }

// Key is the quoted name, for to_regclass.
func (r RelationName) Key() string {
	if r.Schema == "" {
		return quoteIdent(r.Name)
	}
	return quoteIdent(r.Schema) + "." + quoteIdent(r.Name)
}

// Viewed says that a relation stands in a view's definition.
func (r RelationName) Viewed() bool { return r.Location < 0 }

func nameOf(r *pg.RangeVar) RelationName {
	return RelationName{Schema: r.GetSchemaname(), Name: r.GetRelname(), Location: int(r.GetLocation()),
		Only: !r.GetInh()}
}

func quoteIdent(s string) string   { return `"` + strings.ReplaceAll(s, `"`, `""`) + `"` }
func quoteLiteral(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// Query is one parsed statement.
type Query struct {
	Kind Kind
	// Command is the tag PostgreSQL would answer, such as INSERT or CREATE TABLE.
	Command  string
	sql      string
	periods  map[int]ast.Period
	stmt     *pg.Node
	names    []RelationName
	funcs    []FunctionName
	hiding   bool                // a view leaves out rows that the caller must not learn of
	expanded int                 // bytes of the views' definitions in it
	printed  map[*pg.Node]string // the texts that Constants has found
	// the tables that need it have tableoid as an ordinary column
	tableOIDs bool
}

// Parse reads one statement. periods holds what it says of system time by the byte offset of the table.
func Parse(sql string, periods map[int]ast.Period) (*Query, error) {
	tree, err := pgquery.Parse(sql)
	if sqlerr.Code(err) == sqlerr.StatementTooComplex {
		return nil, err
	}
	if err != nil {
		return nil, sqlerr.New(sqlerr.SyntaxError, "%s", err.Error())
	}
	return Read(tree, sql, periods)
}

// Read is Parse of a text that has been parsed; the tree is used up by it.
func Read(tree *pg.ParseResult, sql string, periods map[int]ast.Period) (*Query, error) {
	if len(tree.Stmts) != 1 {
		return nil, sqlerr.New(sqlerr.SyntaxError, "cannot insert multiple commands into a prepared statement")
	}
	q := &Query{sql: sql, periods: periods, stmt: tree.Stmts[0].Stmt}
	unqualify(q.stmt)
	q.classify()
	if q.Kind == Select {
		prune(q.stmt)
	}
	q.collect()
	return q, nil
}

// unqualify takes the schema away from references to columns where the table's name alone says as much: nothing else in
// the statement has that name. What is put in a table's place can then keep its name.
func unqualify(stmt *pg.Node) {
	named := map[string]int{}
	visit(stmt, func(n proto.Message) bool {
		switch n := n.(type) {
		case *pg.RangeVar:
			if n.Alias == nil {
				named[n.Relname]++
			}
		case *pg.RangeFunction:
			for _, f := range n.Functions {
				for _, item := range f.GetList().GetItems() {
					named[last(item.GetFuncCall().GetFuncname())]++
				}
			}
		case *pg.Alias:
			named[n.Aliasname]++
		}
		return true
	})
	each(stmt, func(n *pg.ColumnRef) {
		if table := len(n.Fields) - 2; table > 0 && named[last(n.Fields[:table+1])] == 1 {
			n.Fields = n.Fields[table:]
		}
	})
}

// prune takes out the WITH queries that nothing names: PostgreSQL analyses them and never runs them, so that they
// cannot fail either.
func prune(stmt *pg.Node) {
	var queries []*pg.SelectStmt
	each(stmt, func(n *pg.SelectStmt) { queries = append(queries, n) })
	for _, n := range slices.Backward(queries) { // inner ones first: what they drop names nothing any more
		if n.WithClause == nil {
			continue
		}
		ctes, used := map[string]*pg.Node{}, map[*pg.Node]bool{}
		for _, c := range n.WithClause.Ctes {
			ctes[c.GetCommonTableExpr().Ctename] = c
		}
		var use func(proto.Message) bool
		use = func(m proto.Message) bool {
			if r, ok := m.(*pg.RangeVar); ok && r.Schemaname == "" && ctes[r.Relname] != nil && !used[ctes[r.Relname]] {
				used[ctes[r.Relname]] = true
				visit(ctes[r.Relname], use)
			}
			return m != n.WithClause
		}
		visit(n, use)
		n.WithClause.Ctes = slices.DeleteFunc(n.WithClause.Ctes, func(c *pg.Node) bool { return !used[c] })
		if len(n.WithClause.Ctes) == 0 {
			n.WithClause = nil
		}
	}
}

// named counts the tables of a name below a node.
func named(in proto.Message, name string) (count int) {
	each(in, func(r *pg.RangeVar) {
		if r.Schemaname == "" && r.Relname == name {
			count++
		}
	})
	return count
}

// Relations are the tables that the statement names, without its own CTEs.
func (q *Query) Relations() []RelationName { return q.names }

// Functions are the functions that the statement calls by name, or may call as fields of values; operators and casts are not
// among them.
func (q *Query) Functions() []FunctionName { return q.funcs }

// Constant says that the statement is a SELECT of constants and parameters alone, which runs no function, also not an
// operator's or a domain's.
func (q *Query) Constant() bool {
	s := q.stmt.GetSelectStmt()
	return s != nil && s.Op == pg.SetOperation_SETOP_NONE && s.WithClause == nil && s.WhereClause == nil &&
		len(s.FromClause)+len(s.ValuesLists)+len(s.SortClause) == 0 &&
		!slices.ContainsFunc(s.TargetList, func(t *pg.Node) bool {
			v := t.GetResTarget().Val
			return v.GetAConst() == nil && v.GetParamRef() == nil
		})
}

// Touches says whether a function of schema foreshadow is called.
func (q *Query) Touches() bool {
	return slices.ContainsFunc(q.funcs, func(f FunctionName) bool { return f.Schema == "foreshadow" })
}

// Period is what the statement says of system time behind the relation at a location; ok is false where it says
// nothing. A relation that a view reads has the view's.
func (q *Query) Period(location int) (p ast.Period, ok bool) {
	if location <= -2 {
		location = -location - 2
	}
	p, ok = q.periods[location]
	return p, ok
}

// SetTo is the value that SET gives to a setting; ok is false for any other statement, and for a SET without a value.
func (q *Query) SetTo(name string) (value string, ok bool) {
	n := q.stmt.GetVariableSetStmt()
	if n == nil || n.Kind != pg.VariableSetKind_VAR_SET_VALUE || !strings.EqualFold(n.Name, name) || len(n.Args) != 1 {
		return "", false
	}
	s := n.Args[0].GetAConst().GetSval()
	return s.GetSval(), s != nil
}

// accessShare is the lock mode that every SELECT takes: it keeps a table from being dropped, which the shadow's never
// are.
const accessShare = 1

// classify is an allow-list: a statement that is not named here is a write.
func (q *Query) classify() {
	q.Command, q.Kind = command(q.sql), Write
	switch n := content(q.stmt).(type) {
	case *pg.SelectStmt:
		q.Kind = Select
	case *pg.TransactionStmt, *pg.VariableShowStmt, *pg.DiscardStmt, *pg.VariableSetStmt, *pg.ListenStmt,
		*pg.UnlistenStmt, *pg.NotifyStmt, *pg.FetchStmt, *pg.ClosePortalStmt, *pg.ExecuteStmt, *pg.DeallocateStmt,
		*pg.ConstraintsSetStmt:
		q.Kind = Mirror
	case *pg.LockStmt:
		if n.Mode == accessShare {
			q.Kind = Mirror
		}
	case *pg.DeclareCursorStmt, *pg.PrepareStmt, *pg.ExplainStmt:
		q.wrapped(n.(interface{ GetQuery() *pg.Node }).GetQuery())
	case *pg.CopyStmt:
		if !n.IsFrom {
			q.Kind, q.Command = Wrapped, "COPY"
		}
	}
	if q.Kind != Select && q.Kind != Wrapped {
		return
	}
	tables, into := written(q.stmt)
	if into && q.Kind == Select {
		q.Command = "SELECT INTO"
	}
	if len(tables) > 0 || into {
		q.Kind = Write
	}
}

// wrapped accepts a statement that holds a SELECT; EXPLAIN of an EXECUTE is the mirror's.
func (q *Query) wrapped(inner *pg.Node) {
	q.Command, _, _ = strings.Cut(q.Command, " ")
	switch {
	case inner.GetSelectStmt() != nil:
		q.Kind = Wrapped
	case inner.GetExecuteStmt() != nil:
		q.Kind = Mirror
	}
}

// untagged are words at the beginning of a statement that PostgreSQL's tags leave out.
var untagged = set("OR REPLACE TEMP TEMPORARY LOCAL UNLOGGED UNIQUE")

// command gives the leading words of a statement, as PostgreSQL's tags have them.
func command(sql string) string {
	scan, err := pgquery.Scan(sql)
	if err != nil {
		return ""
	}
	words := []string{}
	for i := 0; i < len(scan.Tokens) && len(words) < 3; i++ {
		t := scan.Tokens[i]
		w := strings.ToUpper(sql[t.Start:t.End])
		if t.Token != pg.Token_SQL_COMMENT && t.Token != pg.Token_C_COMMENT && !untagged[w] {
			words = append(words, w)
		}
	}
	if len(words) == 0 {
		return ""
	}
	count := 1
	switch words[0] {
	case "TRUNCATE", "LOCK":
		return words[0] + " TABLE"
	case "REFRESH", "IMPORT":
		count = 3
	case "CREATE", "ALTER", "DROP", "SECURITY":
		count = 2
	}
	return strings.Join(words[:min(count, len(words))], " ")
}

// collect lists the relations and the functions that the statement names.
func (q *Query) collect() {
	q.names, q.funcs = nil, nil
	tables(q.stmt, nil, func(rv *pg.RangeVar) { q.names = append(q.names, nameOf(rv)) })
	each(q.stmt, func(n *pg.FuncCall) {
		schema, name := qualified(n.Funcname)
		q.funcs = append(q.funcs, FunctionName{Schema: schema, Name: name})
	})
	q.funcs = withFields(q.funcs, fieldsOfValues(q.stmt))
}

// ConstantText prints an expression anew if the mirror may compute it ahead: it reads no table and has no effect.
func ConstantText(expr string) (string, error) {
	sel := parse("SELECT " + expr).GetSelectStmt()
	if sel == nil || len(sel.TargetList) != 1 || sel.FromClause != nil || sel.WhereClause != nil ||
		sel.WithClause != nil || sel.IntoClause != nil || sel.SortClause != nil {
		return "", sqlerr.New(sqlerr.SyntaxError, "syntax error in \"%s\"", expr)
	}
	val := sel.TargetList[0].GetResTarget().GetVal()
	if !constant(val) {
		return "", sqlerr.New(sqlerr.FeatureNotSupported, "time must be a constant expression, which \"%s\" is not", expr)
	}
	return deparse(val)
}

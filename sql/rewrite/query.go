// Package rewrite translates PostgreSQL SELECT statements to DuckDB. It infers the type of every expression and prints
// new SQL node by node. Any construct that might give a different result is rejected. The engine supplies the mirror's
// description of relations, parameters and constants; this package executes nothing.
package rewrite

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/ast"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// Kind classifies a statement for routing.
type Kind uint8

// Mirror statements always run on the mirror. Select and Wrapped statements do so unless they read the shadow; Wrapped
// ones contain a query (EXPLAIN, DECLARE, PREPARE, COPY TO). Write covers every statement that modifies something.
const (
	Mirror Kind = iota
	Select
	Wrapped
	Write
)

// RelationName is a table reference as written in the statement.
type RelationName struct {
	Schema, Name string
	Location     int // byte offset; inside a view, -offset-2 of the view's name
	Only         bool
}

// FunctionName is a function name as written in the statement. Schema is "" for pg_catalog.
type FunctionName struct{ Schema, Name string }

// Key is the quoted name, for to_regclass.
func (r RelationName) Key() string {
	if r.Schema == "" {
		return quote.Ident(r.Name)
	}
	return quote.Qualified(r.Schema, r.Name)
}

// InView reports whether the reference comes from a view's definition.
func (r RelationName) InView() bool { return r.Location < 0 }

func nameOf(r *pg.RangeVar) RelationName {
	return RelationName{Schema: r.GetSchemaname(), Name: r.GetRelname(), Location: int(r.GetLocation()),
		Only: !r.GetInh()}
}

// Query is one parsed statement.
type Query struct {
	Kind Kind
	// Command is PostgreSQL's command tag, such as INSERT or CREATE TABLE.
	Command  string
	sql      string
	periods  map[int]ast.Period
	stmt     *pg.Node
	names    []RelationName
	funcs    []FunctionName
	hiding   bool                // a view filters out rows that must not leak
	expanded int                 // bytes of expanded view definitions
	inlined  bool                // see Inlined
	printed  map[*pg.Node]string // the texts found by Constants
	// tableOIDs means that tables have tableoid as an ordinary column where it is needed.
	tableOIDs bool
}

// Parse parses one statement. periods holds its time clauses, by the byte offset of the table name.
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

// Read is like Parse for an existing tree, which it modifies and keeps.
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

// unqualify removes the schema from column references whose table name is unique in the statement. A subquery that
// replaces the table can then use the same name.
func unqualify(stmt *pg.Node) {
	named := map[string]int{}
	pgquery.Walk(stmt, func(n proto.Message) bool {
		switch n := n.(type) {
		case *pg.RangeVar:
			if n.Alias == nil {
				named[n.Relname]++
			}
		case *pg.RangeFunction:
			for _, f := range n.Functions {
				for _, item := range f.GetList().GetItems() {
					named[pgquery.Last(item.GetFuncCall().GetFuncname())]++
				}
			}
		case *pg.Alias:
			named[n.Aliasname]++
		}
		return true
	})

	pgquery.Each(stmt, func(n *pg.ColumnRef) {
		if table := len(n.Fields) - 2; table > 0 && named[pgquery.Last(n.Fields[:table+1])] == 1 {
			n.Fields = n.Fields[table:]
		}
	})
}

// prune removes unreferenced WITH queries. PostgreSQL never runs them, so they must not raise errors.
func prune(stmt *pg.Node) {
	var queries []*pg.SelectStmt
	pgquery.Each(stmt, func(n *pg.SelectStmt) { queries = append(queries, n) })
	for _, n := range slices.Backward(queries) { // inner queries first, so that their pruned references do not count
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
				pgquery.Walk(ctes[r.Relname], use)
			}
			return m != n.WithClause
		}

		pgquery.Walk(n, use)
		n.WithClause.Ctes = slices.DeleteFunc(n.WithClause.Ctes, func(c *pg.Node) bool { return !used[c] })
		if len(n.WithClause.Ctes) == 0 {
			n.WithClause = nil
		}
	}
}

// refersTo reports whether a tree has an unqualified reference to a table name.
func refersTo(in proto.Message, name string) bool {
	return anywhere(in, func(r *pg.RangeVar) bool { return r.Schemaname == "" && r.Relname == name })
}

// Relations returns the tables that the statement references, excluding its CTEs.
func (q *Query) Relations() []RelationName { return q.names }

// Functions returns the functions that the statement calls by name, or may call in field notation. It excludes
// operators and casts.
func (q *Query) Functions() []FunctionName { return q.funcs }

// Constant reports whether the statement selects only constants and parameters, and so runs no function, operator or
// domain check.
func (q *Query) Constant() bool {
	s := q.stmt.GetSelectStmt()
	return s != nil && s.Op == pg.SetOperation_SETOP_NONE && s.WithClause == nil && s.WhereClause == nil &&
		len(s.FromClause)+len(s.ValuesLists)+len(s.SortClause) == 0 &&
		!slices.ContainsFunc(s.TargetList, func(t *pg.Node) bool {
			v := t.GetResTarget().Val
			return v.GetAConst() == nil && v.GetParamRef() == nil
		})
}

// CallsForeshadow reports whether the statement calls a function of schema foreshadow.
func (q *Query) CallsForeshadow() bool {
	return slices.ContainsFunc(q.funcs, func(f FunctionName) bool { return f.Schema == "foreshadow" })
}

// Period returns the time clause of the relation at a location, if it has one. A relation inside a view has the view's.
func (q *Query) Period(location int) (p ast.Period, ok bool) {
	if location <= -2 {
		location = -location - 2
	}
	p, ok = q.periods[location]
	return p, ok
}

// SetTo returns the value that SET assigns to a setting. ok is false for any other statement, or a SET without a value.
func (q *Query) SetTo(name string) (value string, ok bool) {
	n := q.stmt.GetVariableSetStmt()
	if n == nil || n.Kind != pg.VariableSetKind_VAR_SET_VALUE || !strings.EqualFold(n.Name, name) || len(n.Args) != 1 {
		return "", false
	}
	s := n.Args[0].GetAConst().GetSval()
	return s.GetSval(), s != nil
}

// accessShare is the lock mode of every SELECT. It only prevents dropping a table, which is irrelevant in the shadow.
const accessShare = 1

// classify uses an allow list: any statement not named here is a write.
func (q *Query) classify() {
	q.Command, q.Kind = q.command(), Write
	switch n := pgquery.Content(q.stmt).(type) {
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

// wrapped classifies a statement that contains a query. EXPLAIN EXECUTE goes to the mirror.
func (q *Query) wrapped(inner *pg.Node) {
	q.Command, _, _ = strings.Cut(q.Command, " ")
	switch {
	case inner.GetSelectStmt() != nil:
		q.Kind = Wrapped
	case inner.GetExecuteStmt() != nil:
		q.Kind = Mirror
	}
}

// untagged lists the leading words that command tags omit.
var untagged = set("OR REPLACE TEMP TEMPORARY LOCAL UNLOGGED UNIQUE")

// command returns a statement's command tag.
func (q *Query) command() string {
	var words []string
	tokens, _ := q.tokens()
	for i := 0; i < len(tokens) && len(words) < 3; i++ {
		if w := strings.ToUpper(q.sql[tokens[i].Start:tokens[i].End]); !untagged[w] {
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

func (q *Query) collect() {
	q.names, q.funcs = nil, nil
	tables(q.stmt, nil, func(rv *pg.RangeVar) { q.names = append(q.names, nameOf(rv)) })
	pgquery.Each(q.stmt, func(n *pg.FuncCall) {
		schema, name := qualified(n.Funcname)
		q.funcs = append(q.funcs, FunctionName{Schema: schema, Name: name})
	})
	q.funcs = withFields(q.funcs, fieldsOfValues(q.stmt))
}

// ConstantText normalizes an expression, which must read no table and have no side effects.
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

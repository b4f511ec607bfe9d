package rewrite

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// Block reports whether a statement controls the transaction block, and whether it creates something that ends with the
// block, such as a setting, lock or cursor.
func Block(tree *pg.ParseResult) (controls, lasting bool) {
	for _, s := range tree.GetStmts() {
		controls = controls || s.Stmt.GetTransactionStmt() != nil
		lasting = lasting || local(s.Stmt)
	}
	return controls, lasting
}

// Local reports whether the statement creates something that ends with its transaction.
func (q *Query) Local() bool {
	return (q.Kind != Select || slices.Contains(q.funcs, FunctionName{Name: "set_config"})) && local(q.stmt)
}

func local(stmt *pg.Node) bool {
	switch n := pgquery.Content(stmt).(type) {
	case *pg.VariableSetStmt:
		return n.IsLocal || n.Kind == pg.VariableSetKind_VAR_SET_MULTI && n.Name == "TRANSACTION"
	case *pg.DeclareCursorStmt:
		return n.Options&optionHold == 0
	case *pg.LockStmt, *pg.ConstraintsSetStmt:
		return true
	case *pg.SelectStmt:
		return anywhere(stmt, setsLocally)
	}
	return false
}

// setsLocally reports whether f is a set_config call that may act as SET LOCAL.
func setsLocally(f *pg.FuncCall) bool {
	schema, name := qualified(f.Funcname)
	if schema != "" || name != "set_config" || len(f.Args) != 3 {
		return false
	}
	local := f.Args[2].GetAConst().GetBoolval()
	return local == nil || local.Boolval
}

package rewrite

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
)

// Signal is a select item that cancels or terminates another session.
type Signal struct {
	Column int // zero-based
	Ends   bool
}

// signals maps these functions to whether they terminate the session.
var signals = map[string]bool{"pg_cancel_backend": false, "pg_terminate_backend": true}

// Signals returns the select items that call pg_cancel_backend() or pg_terminate_backend(), and the statement with
// those calls replaced by their process IDs. It returns nothing if the column positions are unknown or the rows depend
// on the calls' results.
func (q *Query) Signals() (columns []Signal, sql string) {
	if q.Kind != Select || !slices.ContainsFunc(q.funcs, func(f FunctionName) bool { _, ok := signals[f.Name]; return ok }) {
		return nil, ""
	}
	stmt := proto.CloneOf(q.stmt)
	s := stmt.GetSelectStmt()
	if s == nil || s.Op != pg.SetOperation_SETOP_NONE || len(s.DistinctClause)+len(s.GroupClause) > 0 {
		return nil, ""
	}

	for i, item := range s.TargetList {
		to := item.GetResTarget()
		if isStar(to.GetVal()) || to.GetVal().GetAIndirection() != nil {
			return nil, ""
		}
		call := to.GetVal().GetFuncCall()
		schema, name := qualified(call.GetFuncname())
		ends, known := signals[name]
		if !known || schema != "" || len(call.Args) == 0 || call.Args[0].GetNamedArgExpr() != nil {
			continue
		}
		columns = append(columns, Signal{i, ends})
		to.Name, to.Val = cmp.Or(to.Name, name), castNode(call.Args[0], builtInType("int4"))
	}

	if len(columns) == 0 {
		return nil, ""
	}
	sql, err := deparseVerified(stmt)
	if err != nil {
		return nil, ""
	}
	return columns, sql
}

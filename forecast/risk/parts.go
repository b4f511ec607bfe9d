package risk

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Part is one statement of a script as it is sent to a server.
type Part struct {
	Text string
	Data string // the rows that follow COPY ... FROM STDIN
	// Control is set for transaction and savepoint commands.
	Control bool
	// Alone is set if the statement cannot run in a transaction block, such as CREATE INDEX CONCURRENTLY.
	Alone bool
	// Code is set for DO and CALL, which may end transactions.
	Code bool
}

// Parts returns the script's statements in order, for execution.
func (s *Script) Parts() []Part {
	var out []Part
	for _, st := range s.statements {
		n := st.node
		out = append(out, Part{Text: st.text, Data: st.data, Control: n.GetTransactionStmt() != nil, Alone: alone(n),
			Code: n.GetDoStmt() != nil || n.GetCallStmt() != nil})
	}
	return out
}

// alone reports whether a statement cannot run in a transaction block.
func alone(n *pg.Node) bool {
	switch n := n.Node.(type) {
	case *pg.Node_IndexStmt:
		return n.IndexStmt.Concurrent
	case *pg.Node_DropStmt:
		return n.DropStmt.Concurrent
	case *pg.Node_ReindexStmt:
		return n.ReindexStmt.Kind > pg.ReindexObjectType_REINDEX_OBJECT_TABLE || concurrently(n.ReindexStmt)
	case *pg.Node_VacuumStmt:
		return n.VacuumStmt.IsVacuumcmd
	case *pg.Node_ClusterStmt:
		return n.ClusterStmt.Relation == nil
	case *pg.Node_AlterTableStmt:
		return slices.ContainsFunc(n.AlterTableStmt.Cmds, func(c *pg.Node) bool {
			return c.GetAlterTableCmd().GetDef().GetPartitionCmd().GetConcurrent()
		})
	case *pg.Node_CreatedbStmt, *pg.Node_DropdbStmt, *pg.Node_AlterSystemStmt, *pg.Node_CreateTableSpaceStmt,
		*pg.Node_DropTableSpaceStmt:
		return true
	}
	return false
}

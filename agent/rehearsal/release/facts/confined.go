package facts

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
)

// partsOfRelations lists the kinds of objects that a statement can use only through a relation that it locks.
var partsOfRelations = []pg.ObjectType{pg.ObjectType_OBJECT_TABLE, pg.ObjectType_OBJECT_VIEW, pg.ObjectType_OBJECT_MATVIEW,
	pg.ObjectType_OBJECT_INDEX, pg.ObjectType_OBJECT_COLUMN, pg.ObjectType_OBJECT_TABCONSTRAINT, pg.ObjectType_OBJECT_TRIGGER,
	pg.ObjectType_OBJECT_POLICY}

// isConfined reports whether a statement is known to change only the relations that it names or locks. Others, such as a new
// operator or a revoked role, can influence any statement of the application.
func isConfined(statement proto.Message) bool {
	switch n := statement.(type) {
	case *pg.SelectStmt, *pg.InsertStmt, *pg.UpdateStmt, *pg.DeleteStmt, *pg.MergeStmt, *pg.CopyStmt, *pg.TruncateStmt,
		*pg.CreateStmt, *pg.CreateTableAsStmt, *pg.ViewStmt, *pg.IndexStmt, *pg.CreateSeqStmt, *pg.CreateEnumStmt,
		*pg.CreateTrigStmt, *pg.CreatePolicyStmt, *pg.AlterPolicyStmt, *pg.CommentStmt, *pg.LockStmt,
		*pg.TransactionStmt, *pg.VariableSetStmt, *pg.VariableShowStmt, *pg.ConstraintsSetStmt, *pg.DeallocateStmt:
		return true
	case *pg.AlterTableStmt:
		return slices.Contains(partsOfRelations, n.Objtype)
	case *pg.DropStmt:
		return slices.Contains(partsOfRelations, n.RemoveType)
	case *pg.RenameStmt:
		return slices.Contains(partsOfRelations, n.RenameType)
	case *pg.VacuumStmt:
		return len(n.Rels) > 0
	case *pg.GrantStmt:
		return n.IsGrant
	}
	return false
}

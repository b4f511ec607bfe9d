package catalog

import (
	"context"
)

// SequenceUse is a column that owns a sequence or names it in its default. Names are quoted for use in SQL.
type SequenceUse struct {
	Sequence, Table, Column string
	TypeOID                 uint32 // of the column
	Partition               bool   // the table is a partition
	Default                 bool   // the sequence supplies the column's default or identity values
	Min, Max, Increment     int64
}

// Integer reports whether the column's declared type is smallint, integer or bigint.
func (u SequenceUse) Integer() bool { return isInteger(u.TypeOID) }

// SequenceUses returns the uses of sequences by the columns of tables, ordered by sequence and table.
func SequenceUses(ctx context.Context, query Query) ([]SequenceUse, error) {
	return Decode[SequenceUse](ctx, query, sqlFile("sequences"))
}

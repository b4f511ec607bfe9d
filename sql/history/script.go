package history

import "context"

// Script requests the script of foreshadow.undo or foreshadow.redo. The commits are those after From and up to To, or
// the one with XID. If neither is given, they are the commits that the primary lost most recently.
type Script struct {
	Redo     bool
	From, To AsOf
	XID      *uint32
	Tables   []uint32 // with their partitions and child tables; nil means all
	RawBytes bool     // the database's encoding is SQL_ASCII
	Excluded Exclusions

	KeepColumns []string // updates neither compare nor set the columns with these names

	// Catalog runs a query that returns one text column, on the primary's schema.
	Catalog func(ctx context.Context, sql string) ([]string, error)
	// MayRead returns an error unless the caller may read these columns of a table. Column 0 stands for the whole table.
	// OID 0 stands for a dropped table.
	MayRead func(oid uint32, name string, columns []int16) error
	Notice  func(text string)
	// Setup adds a statement that must run before the script's SELECT, on the same connection.
	Setup func(sql string)
}

package shadow

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

//go:embed hidden.sql
var hiddenSQL string

// Seen is a table as a snapshot of the primary shows it.
type Seen struct {
	Relation change.Relation
	// SQL selects the columns c0, c1, ... in the relation's order, then times: the row's count, which can be negative.
	SQL     string
	Unknown int64 // values that were not sent and could not be found
}

// Seen returns the rows of a table that a snapshot of the primary shows. Everything up to f.LSN must be stored. Commits
// need not become visible in WAL order, so the commits that created and ended a version are tested separately. This
// also works without a key, where a deletion ends any one of several equal rows, because the sum is the same.
func (rd *reader) Seen(_ context.Context, oid uint32, f table.Filter) (Seen, error) {
	hidden, err := rd.file.invisible(oid, f)
	if err != nil {
		return Seen{}, err
	}
	rd.mu.Read()
	defer rd.mu.Unlock()
	if err := rd.merger.mergeFor(oid); err != nil {
		return Seen{}, err
	}
	t := rd.tables.committed()[oid]
	if t == nil || len(t.Gens) == 0 {
		return Seen{}, sqlerr.New(sqlerr.UndefinedTable, "the table is not captured")
	}
	sql, err := t.History(rd.tables.history()).InSnapshot(table.Snapshot{UpTo: f.LSN, Hidden: hidden})
	if err != nil {
		return Seen{}, err
	}
	return Seen{Relation: *t.Shape(), SQL: sql, Unknown: t.Unknown}, nil
}

// invisible returns a table's commits up to f.LSN that the snapshot does not show. It searches the last hour, in which
// XIDs do not repeat. A commit normally becomes visible within moments, unless it waits for a standby.
func (df *dbFile) invisible(oid uint32, f table.Filter) ([]history.LSN, error) {
	running := "[" + quote.List(f.Xip, func(xid uint32) string { return fmt.Sprint(xid) }) + "]::BIGINT[]"
	return duckdb.Collect[history.LSN](df.read(strings.Replace(hiddenSQL, "/*running*/", running, 1), oid, uint64(f.LSN),
		int64(f.Xmax)))
}

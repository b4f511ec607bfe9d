package shadow

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

//go:embed hidden.sql
var hiddenSQL string

// Seen is a table as a snapshot of the primary shows it.
type Seen struct {
	Relation change.Relation
	// a SELECT of columns c0, c1, ... in the relation's order, and last times: how often the row counts, which can be
	// less than zero
	SQL     string
	Unknown int64 // values that were not sent and could not be found
}

// Seen gives the rows of a table that a snapshot of the primary shows. Everything up to the filter's position must be
// stored. A snapshot need not show the commits in the order of the log: one that is written there already may not be
// visible yet while a later one is. So a version counts by the commits that made and ended it, each for itself. That
// holds also where rows have no key and a deletion ended whichever of the equal rows: the sum is the same.
func (d reader) Seen(_ context.Context, oid uint32, f table.Filter) (Seen, error) {
	hidden, err := d.invisible(oid, f)
	if err != nil {
		return Seen{}, err
	}
	d.mu.Read()
	defer d.mu.Unlock()
	if err := d.mergeFor(oid); err != nil {
		return Seen{}, err
	}
	t := d.committed()[oid]
	if t == nil || len(t.Gens) == 0 {
		return Seen{}, sqlerr.New(sqlerr.UndefinedTable, "the table is not captured")
	}
	sql, err := t.InSnapshot(table.Snapshot{UpTo: f.LSN, Hidden: hidden})
	if err != nil {
		return Seen{}, err
	}
	return Seen{Relation: *t.Shape(), SQL: sql, Unknown: t.Unknown}, nil
}

// invisible finds the commits of a table that are in the log up to the filter's position and that the snapshot does
// not show. A commit waits to become visible for moments, seldom for a standby; within an hour no transaction's
// number is used twice.
func (d *state) invisible(oid uint32, f table.Filter) ([]history.LSN, error) {
	running := make([]string, len(f.Xip))
	for i, x := range f.Xip {
		running[i] = fmt.Sprint(x)
	}
	rows, err := d.read(strings.Replace(hiddenSQL, "/*running*/", "["+strings.Join(running, ", ")+"]::BIGINT[]", 1),
		oid, uint64(f.LSN), int64(f.Xmax))
	if err != nil {
		return nil, fmt.Errorf("find commits that are not visible yet: %w", err)
	}
	out := make([]history.LSN, len(rows))
	for i, r := range rows {
		out[i] = lsn(r[0])
	}
	return out, nil
}

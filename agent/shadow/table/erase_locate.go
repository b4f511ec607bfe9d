package table

import (
	"fmt"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/quote"
)

// maxLocated is the number of selected rows in one place above which Erase searches that place again.
const maxLocated = 10_000

// location is a cheap condition that the selected rows of a place met in a snapshot.
type location struct {
	rows      int64
	condition string
}

// Locate records the row IDs of the selected local data, so that Erase need not search while it blocks the writer. Call
// Find first.
func (e *Eraser) Locate() error {
	e.located = map[string]location{}
	for _, p := range e.places() {
		m := e.counted[p.Rows]
		switch rows := m.Versions + m.Changes; {
		case p.file != nil:
		case p.table == "" || p.shared:
			e.needsCompaction = e.needsCompaction || rows > 0
		case rows == 0:
			e.located[p.Rows] = location{}
		case rows <= maxLocated:
			ids, err := duckdb.Collect[int64](e.Conn.Rows(p.victimsSQL()))
			if err != nil {
				return err
			}
			e.located[p.Rows] = location{rows, fmt.Sprintf("lo BETWEEN %d AND %d AND hi <= %[2]d AND r IN (%s)",
				uint64(m.First), uint64(m.Last), quote.List(ids, func(id int64) string { return fmt.Sprint(id) }))}
		}
	}
	return nil
}

// Attach switches from the snapshot to the live table, which has no pending changes. If selected versions may be
// elsewhere than they were located, it compacts the table in conn's transaction.
func (e *Eraser) Attach(t *Table, conn *duckdb.Conn) error {
	e.needsCompaction = e.needsCompaction || !e.Table.Synced || !t.Synced || len(t.Gens) != len(e.Table.Gens)
	e.Table = t
	e.Conn = conn
	e.Fetch = nil
	w := t.Writer(conn) // begins a new revision
	if !e.needsCompaction {
		return nil
	}
	return w.Compact()
}

func (p place) victimsSQL() string {
	return "SELECT r FROM (" + p.Rows + ") WHERE selected AND hi IS NOT NULL"
}

// listVictims counts the selected rows of a place. If there are any, the temporary table victims has their row IDs.
func (e *Eraser) listVictims(p place) (int64, error) {
	create := "CREATE OR REPLACE TEMP TABLE victims AS " + p.victimsSQL()
	if at, ok := e.located[p.Rows]; ok && (p.Logged || !e.needsCompaction) {
		if at.rows == 0 {
			return 0, nil
		}
		// Fewer are found if the rows were renumbered.
		if n, _, err := duckdb.One[int64](e.Conn, create+" AND "+at.condition); err != nil || n == at.rows {
			return n, err
		}
	}
	n, _, err := duckdb.One[int64](e.Conn, create)
	return n, err
}

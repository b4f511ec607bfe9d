package shadow

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// Pin keeps history from expiring: the rows that Tables and their partitions had at an LSN or, if Tables is empty, all
// history from that LSN onward.
type Pin struct {
	Name   string
	LSN    history.LSN
	At     time.Time // when it was set
	Tables []uint32  `json:",omitempty"`
	Off    bool      `json:",omitempty"` // in the journal: the pin was removed
}

// Pin keeps all history from an LSN onward until Unpin, also across restarts. It fails if the LSN has expired.
func (rt *retention) Pin(ctx context.Context, name string, at history.LSN) error {
	return rt.PinFor(ctx, name, at, nil)
}

// PinFor is like Pin, but keeps only the rows that the given tables had at the LSN.
func (rt *retention) PinFor(ctx context.Context, name string, at history.LSN, tables []uint32) error {
	if err := rt.tx.lockBetweenTransactions(ctx); err != nil {
		return err
	}
	defer rt.mu.Unlock()

	for _, t := range rt.tables.all {
		_, held := t.HeldAt(history.AsOf{LSN: at})
		if t.Synced && t.Expired > at && !held && (tables == nil || slices.Contains(tables, t.OID)) {
			return t.TooOld()
		}
	}
	return rt.setPin(Pin{Name: name, LSN: at, At: time.Now().UTC(), Tables: tables})
}

// Unpin removes a pin.
func (rt *retention) Unpin(ctx context.Context, name string) error {
	if err := rt.tx.lockBetweenTransactions(ctx); err != nil {
		return err
	}
	defer rt.mu.Unlock()
	return rt.setPin(Pin{Name: name, Off: true})
}

func (rt *retention) setPin(p Pin) error {
	oids, err := json.Marshal(p.Tables)
	if err != nil {
		return err
	}

	return rt.tx.run(func() error {
		if err := rt.file.w.Exec("DELETE FROM pins WHERE name = $1", p.Name); err != nil {
			return err
		}
		if err := rt.journal.addEvent(event{Pin: &p}); err != nil || p.Off {
			return err
		}
		return rt.file.w.Exec("INSERT INTO pins VALUES ($1, $2, $3, $4)", p.Name, uint64(p.LSN), p.At, string(oids))
	})
}

// Pins lists the pins, sorted by name.
func (rt *retention) Pins(context.Context) ([]Pin, error) { return readPins(rt.file.read) }

type pins []Pin

func readPins(read table.Read) (pins, error) {
	rows, err := read("SELECT name, lsn, moment, coalesce(oids, 'null') FROM pins ORDER BY name")
	if err != nil {
		return nil, err
	}

	all := make(pins, len(rows))
	for i, r := range rows {
		all[i] = Pin{Name: r[0].(string), LSN: lsn(r[1]), At: duckdb.Time(r[2])}
		if err := json.Unmarshal([]byte(r[3].(string)), &all[i].Tables); err != nil {
			return nil, fmt.Errorf("read pin %q: %w", all[i].Name, err)
		}
	}
	return all, nil
}

// horizon returns the first pin that keeps all later history. Its LSN is maxLSN if there is none.
func (all pins) horizon() Pin {
	first := Pin{LSN: maxLSN}
	for _, p := range all {
		if len(p.Tables) == 0 && p.LSN < first.LSN {
			first = p
		}
	}
	return first
}

// positions returns the LSNs at which a table's rows are pinned.
func (all pins) positions(t *table.Table) (pinned []history.LSN) {
	for _, p := range all {
		if len(p.Tables) == 0 || slices.Contains(p.Tables, t.OID) || slices.ContainsFunc(p.Tables, t.Parts.Had) {
			pinned = append(pinned, p.LSN)
		}
	}
	return pinned
}

// released reports whether a table holds a state that is no longer pinned.
func (all pins) released(t *table.Table) bool {
	pinned := all.positions(t)
	return slices.ContainsFunc(t.Held, func(s table.HeldState) bool { return !slices.Contains(pinned, s.LSN) })
}

// lastUnpinned returns the last commit up to which history may expire.
func (all pins) lastUnpinned(read table.Read) (table.Mark, error) {
	first := all.horizon()
	m := table.Mark{LSN: first.LSN}
	if first.LSN == maxLSN {
		return m, nil
	}
	const sql = "SELECT coalesce(max(commit_time), $2) FROM log WHERE lsn <= $1"
	err := duckdb.First(read(sql, uint64(first.LSN), first.At)).Scan(&m.Time)
	return m, err
}

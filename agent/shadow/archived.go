package shadow

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/measurements"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
)

//go:embed seal.sql
var sealSQL string

// plainTables lists the shadow's internal tables, except for the change log and the journal.
var plainTables = append([]string{"meta", "tables", "shapes", "gaps", "pins", "renewals"}, measurements.Tables...)

// sealing is the part of archive.Archive that a DB offers.
type sealing interface {
	Sealed() (history.LSN, time.Time)
	SealSoon()
	Seal() error
	SealError() error
	Checkpoint(context.Context) error
	CheckpointError() error
	CheckFiles(context.Context) []string
	DamagedFiles() []string
}

// archived implements archive.Source.
type archived struct {
	mu       *writerLock
	file     *dbFile
	measured *measurements.Journal
	journal  *journal
	tables   *registry
	tx       *transactor
	merger   *merger
}

// Connect opens a connection.
func (ar *archived) Connect() (*duckdb.Conn, error) { return ar.file.connect() }

// Place reads the shadow's position in the connection's transaction.
func (ar *archived) Place(c *duckdb.Conn, aside int64) (archive.Place, error) {
	return readPlace(c, aside)
}

//go:embed place.sql
var placeSQL string

func readPlace(c *duckdb.Conn, aside int64) (p archive.Place, err error) {
	rows, err := c.Rows(placeSQL, aside)
	if err == nil && len(rows) == 0 {
		return p, errors.New("could not read the shadow's position; a checkpoint may have moved its row")
	}
	err = duckdb.First(rows, err).Scan(&p.N, &p.Commit, &p.End, &p.Time, &p.Changes, &p.Transactions,
		&p.Looked.LSN, &p.Looked.Time, &p.Proof, &p.Aside, &p.Expired)
	return p, err
}

// Records returns a SELECT of the changes and journal records stored after a place.
func (ar *archived) Records(after archive.Place) string {
	return fmt.Sprintf(sealSQL, after.N, after.Aside)
}

// Named returns the copy files and large-value files that the journal references after a record number.
func (ar *archived) Named(c *duckdb.Conn, after int64) (copies, values []archive.File, err error) {
	type named struct {
		Load   struct{ File archive.File }
		Values []archive.File
	}
	events := map[int64]named{} // sorted here, because ORDER BY would hold whole events in memory
	err = c.Each(context.Background(), "SELECT n, row_after FROM journal WHERE kind = $1 AND n > $2",
		[]any{int32(journalEvent), after}, func(cols []result.Column, i int) error {
			if bytes.HasPrefix(cols[1].Bytes[i], []byte(`{"Renew"`)) {
				return nil // large, and references no file
			}
			var e named
			err := json.Unmarshal(cols[1].Bytes[i], &e)
			events[cols[0].Ints[i]] = e
			return err
		})
	if err != nil {
		return nil, nil, fmt.Errorf("read the journal: %w", err)
	}

	for _, n := range slices.Sorted(maps.Keys(events)) {
		if f := events[n].Load.File; f.Name != "" {
			copies = append(copies, f)
		}
		values = append(values, events[n].Values...)
	}
	return copies, values, nil
}

// logTables hold the change log, in the current form and in that of releases before format 3.
var logTables = []string{"changes", "older_log"}

// Log lists the exports of the change log between two places. A non-transactional message may share a commit's LSN.
func (ar *archived) Log(after, upTo archive.Place) (parts []table.Export) {
	for _, name := range logTables {
		sql := fmt.Sprintf("SELECT * FROM %s WHERE lsn <= %d", name, uint64(upTo.Commit))
		if after.Commit > 0 {
			sql += fmt.Sprintf(" AND lsn > %d AND (lsn > %d OR xid IS NOT NULL)", uint64(after.Last()), uint64(after.Commit))
		}
		parts = append(parts, table.Export{Name: name, SQL: sql})
	}
	return parts
}

// logTable returns the table of a change log file. Files from older releases have the prefix "log".
func logTable(f archive.File) string {
	if name, _, _ := strings.Cut(f.Name, "-"); name != "log" {
		return name
	}
	return "older_log"
}

// Snapshot merges all pending changes, begins a transaction on c, and lists its contents except for the change log.
func (ar *archived) Snapshot(c *duckdb.Conn) (*archive.Snapshot, error) {
	ar.mu.Lock()
	defer ar.mu.Unlock()
	if ar.journal.open {
		return nil, nil
	}
	if err := ar.merger.mergeAll(); err != nil {
		return nil, err
	}
	if err := beginSnapshot(c); err != nil {
		return nil, err
	}
	all := &archive.Snapshot{Values: ar.file.archive.Values().List()}
	for _, name := range plainTables {
		all.Tables = append(all.Tables, table.Export{Name: name, SQL: "SELECT * FROM " + name})
	}
	for _, t := range ar.tables.all {
		all.Tables = append(all.Tables, t.Exports()...)
	}
	var err error
	all.References, err = ar.tables.references()
	return all, err
}

// Forget deletes the journal records that are both sealed and merged.
func (ar *archived) Forget(p archive.Place) error {
	if err := ar.measured.Forget(p.Aside); err != nil {
		return err
	}
	ar.mu.Lock()
	defer ar.mu.Unlock()
	return ar.journal.deleteSealed(p.N, ar.tx.run)
}

// Away lists the table files that exist only in object storage. Files missing from the list are deleted there, so Away
// fails if the state could not be read.
func (ar *archived) Away() (files []archive.File, err error) {
	ar.mu.Lock()
	defer ar.mu.Unlock()
	if ar.file.db.Load().Invalid() {
		return nil, errors.New("the shadow's file must be opened again first")
	}
	for _, t := range ar.tables.all {
		files = append(files, offloadedFiles(t.Away)...)
	}
	return files, nil
}

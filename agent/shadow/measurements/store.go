// Package measurements stores samples, forecast runs, per-minute expectations and imported schema events. It shares the
// DuckDB file with the change log, but has separate transactions and a separate journal, the table aside. agent/shadow
// seals this journal into its segments, and passes it to Restore when it rebuilds the file.
package measurements

import (
	_ "embed"
	"time"

	"foreshadow/agent/shadow/duckdb"
)

// Schema creates the tables if they do not exist.
//
//go:embed schema.sql
var Schema string

// Tables lists the tables that a checkpoint must export.
var Tables = []string{"series", "points", "expectations", "runs", "run_series", "run_points", "run_limits",
	"run_schema", "schema_events"}

// Store reads and writes measurements. Its methods may be called concurrently.
type Store struct {
	journal *Journal
	thinned time.Time // the day up to which samples are thinned; guarded by Journal.mu
}

// New returns the store and journal of the file that connect opens. Schema must have been run in that file.
func New(connect func() (*duckdb.Conn, error)) (*Store, *Journal) {
	j := &Journal{connect: connect}
	return &Store{journal: j}, j
}

func (s *Store) read(sql string, args ...any) ([][]any, error) {
	c, err := s.journal.connect()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Rows(sql, args...)
}

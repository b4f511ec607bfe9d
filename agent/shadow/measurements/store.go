// Package measurements stores what was measured and what was forecast of it: samples of series, forecast runs, what a
// run expects of the coming minutes, and changes of the schema that an import tells of. It shares a DuckDB file with
// the change log, but nothing else: it has transactions of its own beside the log's writer, and a journal of its own
// (the table aside), which agent/shadow seals into its segments and hands back to Restore when it rebuilds the file.
package measurements

import (
	_ "embed"
	"time"

	"foreshadow/agent/shadow/duckdb"
)

// Schema makes the tables, where they are missing.
//
//go:embed schema.sql
var Schema string

// Tables are those of which the journal alone does not tell after a checkpoint.
var Tables = []string{"series", "points", "expectations", "runs", "run_series", "run_points", "run_limits",
	"run_schema", "schema_events"}

// Store reads and writes the measurements. Its methods may be called by several goroutines at once.
type Store struct {
	journal *Journal
	thinned time.Time // up to which day; guarded by the journal's lock
}

// New gives the store of a file to which connect opens connections, and its journal. Schema must have run in the file.
func New(connect func() (*duckdb.Conn, error)) (*Store, *Journal) {
	j := &Journal{connect: connect}
	return &Store{journal: j}, j
}

// read runs a small query on a connection of its own.
func (s *Store) read(sql string, args ...any) ([][]any, error) {
	c, err := s.journal.connect()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Rows(sql, args...)
}

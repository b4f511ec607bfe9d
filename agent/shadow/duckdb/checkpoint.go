package duckdb

import (
	"context"
	"errors"
	"strings"
	"sync"
)

// A checkpoint that clears deleted rows away gives the others new numbers, also under a query that runs. DuckDB 1.5.6 reads a
// table twice for a LIMIT and joins the rows by their numbers, and sorts a table's row groups before it asks how many rows
// there are. So such a query and such a checkpoint exclude each other.
type limited struct {
	mu      sync.Mutex
	running int           // queries with a LIMIT
	cleared chan struct{} // closed at the end of a checkpoint that may clear rows away; nil while there is none
}

// enter waits until a statement may begin; leave is called at its end.
func (l *limited) enter(ctx context.Context, sql string) (leave func(), err error) {
	if !strings.Contains(sql, "LIMIT") {
		return func() {}, nil
	}
	for {
		l.mu.Lock()
		cleared := l.cleared
		if cleared == nil {
			l.running++
			l.mu.Unlock()
			return func() { l.mu.Lock(); l.running--; l.mu.Unlock() }, nil
		}
		l.mu.Unlock()
		select {
		case <-cleared:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// exclude keeps queries with a LIMIT from beginning until end is called. That is nil if some run.
func (l *limited) exclude() (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.running > 0 || l.cleared != nil {
		return nil
	}
	cleared := make(chan struct{})
	l.cleared = cleared
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.cleared = nil
		close(cleared)
	}
}

// snapshotSQL makes DuckDB take the transaction's snapshot of the file, which it puts off until it looks into it.
const snapshotSQL = "SELECT 1 FROM duckdb_schemas()"

// Checkpoint writes DuckDB's log into the file, while others may read. If a query with a LIMIT runs, deleted rows stay until a
// later one; otherwise such queries wait for it.
func (c *Conn) Checkpoint() error {
	if end := c.db.limited.exclude(); end != nil {
		defer end()
		return c.ExecAlone("CHECKPOINT")
	}
	// DuckDB clears nothing away while a snapshot is older than the last commit
	older, err := c.db.Connect()
	if err != nil {
		return err
	}
	defer older.Close()
	if err := errors.Join(older.Begin(), older.Exec(snapshotSQL), c.Exec(snapshotSQL)); err != nil {
		return err
	}
	return c.ExecAlone("CHECKPOINT")
}

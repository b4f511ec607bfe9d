package duckdb

import (
	"context"
	"errors"
	"strings"
	"sync"
)

// limited makes queries with a LIMIT and vacuuming checkpoints mutually exclusive. Such a checkpoint renumbers rows,
// even under a running query. For a LIMIT, DuckDB 1.5.6 reads a table twice and joins by row ID, and sorts the row
// groups before it reads the row count.
type limited struct {
	mu      sync.Mutex
	running int           // queries with a LIMIT
	cleared chan struct{} // closed when the vacuuming checkpoint ends; nil if there is none
}

// enter waits until a statement may begin. Call leave when it ends.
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

// exclude blocks new queries with a LIMIT until end is called. It returns nil if any is running.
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

// snapshotSQL forces DuckDB to take the transaction's snapshot, which it otherwise defers until the first access.
const snapshotSQL = "SELECT 1 FROM duckdb_schemas()"

// Checkpoint writes DuckDB's WAL to the file without blocking most readers. If a query with a LIMIT is running, deleted
// rows are left for a later checkpoint. Otherwise new queries with a LIMIT wait.
func (c *Conn) Checkpoint() error {
	if end := c.db.limited.exclude(); end != nil {
		defer end()
		return c.ExecAlone("CHECKPOINT")
	}
	// DuckDB does not vacuum while a snapshot is older than the last commit.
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

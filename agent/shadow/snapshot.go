package shadow

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// PositionAt returns the LSN and time of the last commit, copy or renewal at or before a time. The LSN is 0 if the time
// precedes all history.
func (d reader) PositionAt(_ context.Context, at time.Time) (history.LSN, time.Time, error) {
	d.lockFor(true)
	defer d.mu.Unlock()
	if err := table.RefuseFuture(history.AsOf{Time: at}); err != nil {
		return 0, at, err
	}
	last, err := table.LastCommit(d.history().Read, at)
	if err != nil {
		return 0, at, err
	}
	renewed, err := table.LastRenewal(d.history().Read, at)
	if err != nil {
		return 0, at, err
	}
	for _, t := range d.committed() {
		marks := []table.Mark{t.Renewed, renewed}
		for _, e := range t.Epochs {
			marks = append(marks, e.In)
		}
		for _, m := range marks {
			if !m.Time.After(at) && m.LSN > last.LSN {
				last = m
			}
		}
	}
	return last.LSN, last.Time, nil
}

// ReadableAt returns the tables that a copy of the database as of an LSN needs; 0 means now.
func (d reader) ReadableAt(at history.LSN) []change.Relation {
	d.mu.Read()
	defer d.mu.Unlock()
	return d.committed().RelationsAt(at)
}

// CheckKnown returns an error if the rows of one of those tables are unknown at a point in time, whose LSN must be resolved.
func (d reader) CheckKnown(a history.AsOf) error {
	d.lockFor(true)
	defer d.mu.Unlock()
	return d.committed().Knows(d.history(), a)
}

// Lineages returns the earlier names, columns and parents of all tables.
func (d reader) Lineages() []change.Lineage {
	d.mu.Read()
	defer d.mu.Unlock()
	return d.committed().Lineages()
}

// ChangedSince lists the tables that were altered or copied again after an LSN, and those that were dropped.
func (d reader) ChangedSince(at history.LSN) (altered, dropped []string) {
	d.mu.Read()
	defer d.mu.Unlock()
	return d.committed().ChangedSince(at)
}

// Write writes the result of a SELECT to a new Parquet file and returns the row count. DuckDB can only write to the
// segment directory, so the file is moved from there and must be on the same file system.
func (d reader) Write(ctx context.Context, sql, file string) (int64, error) {
	c, err := d.connect()
	if err != nil {
		return 0, err
	}
	defer c.Close()
	defer d.readingOf(sql)()
	made, err := os.CreateTemp(d.archive.Dir, "export-*.parquet")
	if err != nil {
		return 0, fmt.Errorf("write rows: %w", err)
	}
	name := filepath.Base(made.Name())
	defer os.Remove(made.Name())
	if err := made.Close(); err != nil {
		return 0, fmt.Errorf("write rows: %w", err)
	}
	stop := c.Within(ctx)
	f, err := d.archive.Export(c, name, sql)
	stop()
	if err != nil {
		return 0, queryError(ctx, err)
	}
	if err := os.Rename(filepath.Join(d.archive.Dir, name), file); err != nil {
		return 0, fmt.Errorf("write rows: %w", err)
	}
	return f.Rows, nil
}

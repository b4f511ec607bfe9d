package shadow

import (
	"context"
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

var (
	greedyStatements = flag.Int("greedy-statements", 18, "failed statements in TestCaptureBesideGreedyStatements")
	greedyClients    = flag.Int("greedy-clients", 4, "its concurrent clients")
)

// Statements that use all of DuckDB's memory fail with a fitting error, and every change is stored exactly once.
func TestCaptureBesideGreedyStatements(t *testing.T) {
	t.Parallel()
	d, err := Open(t.Context(), Options{Dir: t.TempDir(), MemoryLimit: "256MB", Threads: 2})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()

	rel := items()
	load(t, d, rel, 10)
	var failed atomic.Int64
	var clients sync.WaitGroup
	ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute)
	defer stop()

	for range *greedyClients {
		clients.Go(func() {
			for failed.Load() < int64(*greedyStatements) && ctx.Err() == nil {
				switch err := runGreedy(ctx, d); sqlerr.Code(err) {
				case sqlerr.OutOfMemory:
					failed.Add(1)
				case sqlerr.CannotConnectNow:
					<-time.After(10 * time.Millisecond)
				default:
					t.Errorf("a statement ended with %v, want SQLSTATE 53200 or 57P03", err)
					failed.Add(1)
				}
			}
		})
	}

	stored, retries := int64(0), 0
	for more := true; more && ctx.Err() == nil; {
		lsn := history.LSN(20 + 10*stored)
		if err := d.Append(ctx, []change.Tx{{XID: uint32(lsn), CommitLSN: lsn, EndLSN: lsn + 1, CommitTime: stamp(lsn), Last: true,
			Changes: []change.Change{{Op: change.Insert, Relation: rel, After: row(fmt.Sprint(stored), "a", "1")}}}}); err != nil {
			retries++
			<-time.After(10 * time.Millisecond)
			continue
		}
		stored++
		more = failed.Load() < int64(*greedyStatements)
	}

	clients.Wait()
	var n int64
	pacetest.Eventually(t, "the file is open", func() bool {
		n, err = d.RowCount(ctx, rel.OID)
		return sqlerr.Code(err) != sqlerr.CannotConnectNow
	})
	t.Logf("%d transactions needed %d retries", stored, retries)
	if n != stored || err != nil {
		t.Errorf("rows = %d, want %d; error: %v", n, stored, err)
	}
}

// runGreedy merges the table's changes, and runs an aggregate that cannot spill.
func runGreedy(ctx context.Context, d *DB) error {
	if _, err := d.Source(ctx, history.Ref{OID: items().OID}); err != nil {
		return err
	}
	rows, err := d.Query(ctx, history.Query{SQL: "SELECT string_agg(repeat(range::VARCHAR, 10), ',' ORDER BY range) " +
		"FROM range(100000000) GROUP BY range % 500000"})
	if err == nil {
		for _, err = range result.Batches(ctx, rows) {
		}
		_ = rows.Close()
	}
	return err
}

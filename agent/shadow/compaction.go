package shadow

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/cluster/pace"
)

// compactor compacts large tables and runs DuckDB checkpoints. The writer lock guards its fields.
type compactor struct {
	log     *slog.Logger
	options *Options
	mu      *writerLock
	file    *dbFile
	journal *journal
	tables  *registry
	tx      *transactor
	merger  *merger

	running sync.Mutex // held during a compaction; taken before mu

	compactedAt       time.Time
	took              time.Duration // duration of the last compaction
	noDeltasAt        int64         // a committed record number at which no table had deltas
	checkpointChecked int64         // the committed record number at the last successful checkpointIfDue
	storedAt          time.Time     // when that number last changed
	trimmedAt         time.Time     // when trimMemory last ran a checkpoint
}

// stepTime is the target time for which a compaction step holds the lock to commit. The longer idleStepTime applies while
// there are no readers, because each step has a fixed overhead.
const (
	stepTime     = 25 * time.Millisecond
	idleStepTime = 150 * time.Millisecond
)

// The minimum, initial and maximum number of rows per step.
const (
	minStepRows     = 100
	initialStepRows = 2_000
	maxStepRows     = 500_000
)

// rowMemory is the DuckDB memory in bytes required per row of a compaction. It includes room for sealing and readers.
const rowMemory = 100

// run compacts large tables in the background, one at a time.
func (cp *compactor) run(ctx context.Context) {
	for range pace.Ticks(ctx, 500*time.Millisecond) {
		err := cp.compactDue(ctx)
		if errors.Is(err, table.ErrRenumbered) {
			cp.log.Debug("restarting the compaction of a table", "reason", err)
		} else if err != nil && ctx.Err() == nil {
			cp.log.Warn("could not compact a table; retrying", "error", err)
		}
	}
}

// nextToCompact returns the table to compact next, preferring the largest backlog. A table is due if many changes are waiting.
// While compaction is cheap, it is also due if it is being read, or if its history must expire or be offloaded, which
// requires compaction.
func (cp *compactor) nextToCompact() (*table.Table, error) {
	if cp.noDeltasAt == cp.journal.stored.N { // an idle shadow need not visit its tables
		return nil, nil
	}
	cp.noDeltasAt = cp.journal.stored.N
	cheap := !cp.merger.full() && (cp.took == 0 || time.Since(cp.compactedAt) >= 2*time.Second+20*cp.took)
	stays := cp.options.Offsite == nil && cp.options.Keep == (Limit{}) && len(cp.options.KeepTables) == 0 &&
		cp.options.Budget == 0
	var due *table.Table
	for oid, t := range cp.tables.all {
		if t.Delta == 0 || due != nil && t.Delta <= due.Delta {
			continue
		}
		cp.noDeltasAt = 0
		read := !cp.merger.idle() && time.Since(cp.merger.asked[oid]) < recentReadWindow
		if cheap && (read || !stays) || t.Status() == table.AwaitingCopy { // the copy's commit would compact it under the lock
			due = t
		} else if many, err := t.Writer(cp.file.w).CompactDue(); err != nil {
			return nil, err
		} else if many {
			due = t
		}
	}
	return due, nil
}

// compactDue compacts a table if one is due.
func (cp *compactor) compactDue(ctx context.Context) error { return cp.compact(ctx, cp.nextToCompact) }

// compactTable compacts a table's changes so far. It may leave some, like any compaction.
func (cp *compactor) compactTable(ctx context.Context, oid uint32) error {
	return cp.compact(ctx, func() (*table.Table, error) {
		if err := cp.merger.mergeAll(); err != nil || cp.tables.tableOf(oid).Delta == 0 {
			return nil, err
		}
		return cp.tables.all[oid], nil
	})
}

// compact compacts the table that choose returns, if any. Each step holds the lock only to commit.
func (cp *compactor) compact(ctx context.Context, choose func() (*table.Table, error)) error {
	cp.running.Lock()
	defer cp.running.Unlock()
	m, err := cp.beginCompaction(ctx, choose)
	if m == nil {
		return err
	}

	began := time.Now()
	err = m.Find()
	took := time.Since(began)
	for rows := int64(initialStepRows); rows > 0; {
		began = time.Now()
		if err == nil {
			err = m.Step(rows)
		}
		took += time.Since(began)
		took += cp.merger.inTurn(func() {
			if rows, err = cp.endStep(m, rows, err); rows == 0 {
				m.Close() // roll back an open step before releasing the lock
			}
		})
	}
	if err != nil {
		return err
	}

	cp.mu.Lock()
	defer cp.mu.Unlock()
	cp.compactedAt, cp.took = time.Now(), took
	return nil
}

func (cp *compactor) beginCompaction(ctx context.Context, choose func() (*table.Table, error)) (*table.Compaction, error) {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	if cp.journal.open || cp.file.db.Load().Invalid() {
		return nil, nil
	}
	t, err := choose()
	if t == nil {
		return nil, err
	}
	c, err := cp.file.connect()
	if err != nil {
		return nil, err
	}
	return t.Compaction(ctx, c, int64(cp.file.memory/rowMemory)), nil
}

// endStep commits a step unless it failed, and returns the size of the next step, or 0 if there is none. A large
// transaction ends the compaction, because every deleted row would use memory until that transaction commits.
func (cp *compactor) endStep(m *table.Compaction, rows int64, failed error) (next int64, err error) {
	began, t := time.Now(), cp.tables.all[m.OID]
	if cp.journal.open || t.Compacting() != m {
		return 0, nil
	}
	if failed != nil {
		return 0, failed
	}

	staged, err := m.Commit(t)
	if err != nil {
		return 0, err
	}
	if m.Finished() {
		return 0, cp.tx.run(func() error { return t.Writer(cp.file.w).Finish() })
	}

	wanted := stepTime
	if cp.merger.idle() {
		wanted = idleStepTime
	}
	factor := float64(wanted) / float64(time.Since(began)+1)
	cp.checkpointIfDue() // the steps leave no other time for a checkpoint
	if staged {
		return initialStepRows, nil
	}
	return min(max(minStepRows, int64(float64(rows)*min(2, factor))), maxStepRows), nil
}

// maxDuckDBWAL is the size in bytes of DuckDB's WAL that triggers a checkpoint. At twice this size, DuckDB runs an automatic
// checkpoint, which blocks readers.
const maxDuckDBWAL = 256e6

// checkpointIfDue runs a checkpoint if unwritten rows use a quarter of DuckDB's memory or its WAL is too large.
func (cp *compactor) checkpointIfDue() {
	limit := int64(maxDuckDBWAL)
	fits := cp.file.checkpointFits()
	quiet := time.Since(cp.storedAt) > time.Minute // only measurements fill the WAL, so a checkpoint delays no change
	if quiet && fits {
		limit /= 4
	}
	full := cp.file.size(".wal") > cp.options.withinBudget(limit) || fits && cp.file.walCrowdsDisk()
	if cp.checkpointChecked == cp.journal.stored.N && !full {
		return
	}

	err := cp.file.measureUnwritten()
	if err == nil && (cp.file.unwritten > cp.file.memory/4 || full) {
		err = cp.withReaders((*duckdb.Conn).Checkpoint)
	}
	if err != nil {
		cp.log.Debug("a checkpoint was postponed", "error", err) // another transaction is writing
		return
	}
	cp.checkpointChecked, cp.storedAt = cp.journal.stored.N, time.Now()
}

// freeDeletedRows runs a checkpoint, which empties DuckDB's WAL and makes the blocks of deleted rows reusable.
func (cp *compactor) freeDeletedRows() {
	cp.mu.Lock()
	defer cp.mu.Unlock()

	free, err := cp.file.free()
	if err != nil || cp.journal.open || free < cp.file.size(".wal")+cp.file.archive.PurgeReserve() {
		return
	}
	if err := cp.withReaders((*duckdb.Conn).Checkpoint); err != nil {
		cp.log.Debug("a checkpoint was postponed", "error", err)
	}
}

// withReaders merges the recently read tables, then lets readers proceed while f runs. f must not change any data.
func (cp *compactor) withReaders(f func(*duckdb.Conn) error) error {
	if err := cp.merger.mergeFor(noTable); err != nil {
		return err
	}
	c, err := cp.file.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	cp.mu.whileReadOnly(func() {
		cp.file.loading.Lock()
		defer cp.file.loading.Unlock()
		err = f(c)
	})
	return err
}

package shadow

import (
	"context"
	"errors"
	"time"

	"foreshadow/agent/shadow/table"
	"foreshadow/cluster/pace"
)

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

// compactLoop compacts large tables in the background, one at a time.
func (d *state) compactLoop(ctx context.Context) {
	for range pace.Ticks(ctx, 500*time.Millisecond) {
		err := d.compactDue(ctx)
		if errors.Is(err, table.ErrRenumbered) {
			d.log.Debug("restarting the compaction of a table", "reason", err)
		} else if err != nil && ctx.Err() == nil {
			d.log.Warn("could not compact a table; retrying", "error", err)
		}
	}
}

// nextToCompact returns the table to compact next, preferring the largest backlog. A table is due if many changes are waiting.
// While compaction is cheap, it is also due if it is being read, or if its history must expire or be offloaded, which
// requires compaction.
func (d *state) nextToCompact() (*table.Table, error) {
	cheap := !d.full() && (d.compactTook == 0 || time.Since(d.compactedAt) >= 2*time.Second+20*d.compactTook)
	stays := d.options.Offsite == nil && d.options.Keep == (Limit{}) && len(d.options.KeepTables) == 0
	var due *table.Table
	for oid, t := range d.tables {
		if t.Delta == 0 || due != nil && t.Delta <= due.Delta {
			continue
		}
		if read := !d.idle() && time.Since(d.asked[oid]) < recentReadWindow; cheap && (read || !stays) {
			due = t
		} else if many, err := t.Writer(d.w).CompactDue(); err != nil {
			return nil, err
		} else if many {
			due = t
		}
	}
	return due, nil
}

// compactDue compacts a table if one is due. Each step holds the lock only to commit.
func (d *state) compactDue(ctx context.Context) error {
	m, err := d.beginCompaction(ctx)
	if m == nil {
		return err
	}
	began := time.Now()
	err = m.Find()
	took := time.Since(began)
	for rows := int64(initialStepRows); rows > 0; {
		if began = time.Now(); err == nil {
			err = m.Step(rows)
		}
		took += time.Since(began)
		took += d.inTurn(func() {
			if rows, err = d.endStep(m, rows, err); rows == 0 {
				m.Close() // roll back an open step before releasing the lock
			}
		})
	}
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.compactedAt, d.compactTook = time.Now(), took
	return nil
}

func (d *state) beginCompaction(ctx context.Context) (*table.Compaction, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open || d.db.Load().Invalid() {
		return nil, nil
	}
	t, err := d.nextToCompact()
	if t == nil {
		return nil, err
	}
	c, err := d.connect()
	if err != nil {
		return nil, err
	}
	return t.Compaction(ctx, c, int64(d.memory/rowMemory)), nil
}

// endStep commits a step unless it failed, and returns the size of the next step, or 0 if there is none. A large
// transaction ends the compaction, because every deleted row would use memory until that transaction commits.
func (d *state) endStep(m *table.Compaction, rows int64, failed error) (next int64, err error) {
	began, t := time.Now(), d.tables[m.OID]
	if d.open || t.Compacting() != m {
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
		return 0, d.transact(func() error { return t.Writer(d.w).Finish() })
	}
	wanted := stepTime
	if d.idle() {
		wanted = idleStepTime
	}
	factor := float64(wanted) / float64(time.Since(began)+1)
	d.checkpointIfDue() // the steps leave no other time for a checkpoint
	if staged {
		return initialStepRows, nil
	}
	return min(max(minStepRows, int64(float64(rows)*min(2, factor))), maxStepRows), nil
}

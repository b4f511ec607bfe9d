package shadow

import (
	"context"
	"errors"
	"time"

	"foreshadow/agent/shadow/table"
)

// stepTime is about how long the commit of a compaction's step may hold the lock, and quietStep while nobody reads: each step
// has a cost of its own.
const (
	stepTime  = 25 * time.Millisecond
	quietStep = 150 * time.Millisecond
)

// How many rows a step takes: at least, as the first one of a stage, and at most.
const (
	fewestRows = 100
	firstRows  = 2_000
	mostRows   = 500_000
)

// rowMemory is how many bytes of DuckDB's memory there must be for each row that waits for one compaction. It takes a part of
// them: the rest is for sealing and for readers.
const rowMemory = 100

// compacting compacts large tables in the background, one at a time.
func (d *state) compacting(ctx context.Context) {
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		err := d.compactDue(ctx)
		if errors.Is(err, table.ErrRenumbered) {
			d.log.Debug("compacting a table begins again", "reason", err)
		} else if err != nil && ctx.Err() == nil {
			d.log.Warn("compacting a table failed; it is tried again", "error", err)
		}
	}
}

// due is the table that has most to compact, now and then: soon where that is cheap and somebody reads the table, and at the
// latest when many changes wait, as is also the case while capture is behind. The past can only be moved away, or expire, of
// what is compacted.
func (d *state) due() (*table.Table, error) {
	cheap := !d.full() && (d.compactTook == 0 || time.Since(d.compactedAt) >= 2*time.Second+20*d.compactTook)
	stays := d.options.Offsite == nil && d.options.Keep == (Limit{}) && len(d.options.KeepTables) == 0
	var due *table.Table
	for oid, t := range d.tables {
		if t.Delta == 0 || due != nil && t.Delta <= due.Delta {
			continue
		}
		if read := !d.unread() && time.Since(d.asked[oid]) < remembered; cheap && (read || !stays) {
			due = t
		} else if many, err := t.Writer(d.w).CompactDue(); err != nil {
			return nil, err
		} else if many {
			due = t
		}
	}
	return due, nil
}

// compactDue compacts a table, if one is due, in steps that need the lock only for their commits.
func (d *state) compactDue(ctx context.Context) error {
	m, err := d.beginCompaction(ctx)
	if m == nil {
		return err
	}
	began := time.Now()
	err = m.Find()
	took := time.Since(began)
	for rows := int64(firstRows); rows > 0; {
		if began = time.Now(); err == nil {
			err = m.Step(rows)
		}
		took += time.Since(began)
		took += d.inTurn(func() {
			if rows, err = d.endStep(m, rows, err); rows == 0 {
				m.Close() // a step that is left open is undone before others have the lock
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

// beginCompaction chooses what to compact; nil is nothing.
func (d *state) beginCompaction(ctx context.Context) (*table.Compaction, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open || d.db.Load().Invalid() {
		return nil, nil
	}
	t, err := d.due()
	if t == nil {
		return nil, err
	}
	c, err := d.connect()
	if err != nil {
		return nil, err
	}
	return t.Compaction(ctx, c, int64(d.memory/rowMemory)), nil
}

// endStep commits a step of so many rows, unless it failed, and says how many the next one should take: 0 if there is none.
// A large transaction ends the compaction: until its commit, every row that is deleted would cost memory.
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
	if d.unread() {
		wanted = quietStep
	}
	factor := float64(wanted) / float64(time.Since(began)+1)
	d.relieve() // the steps leave no other time for a checkpoint
	if staged {
		return firstRows, nil
	}
	return min(max(fewestRows, int64(float64(rows)*min(2, factor))), mostRows), nil
}

package shadow

import (
	"context"
	"errors"
	"time"

	"foreshadow/agent/shadow/table"
)

// stepTime is about how long a step of a compaction may hold the lock. Where others hold it for longer, it may be as
// long as they made it wait, up to stepMost, and while nobody reads for quietStep: each step has a cost of its own.
// stepRows is how many rows the first step takes, and every other at least: few, since each of them can lie in another
// part of a very large table.
const (
	stepTime  = 30 * time.Millisecond
	stepMost  = 80 * time.Millisecond
	quietStep = 150 * time.Millisecond
	stepRows  = 100
)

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

// compactDue compacts a table, if one is due, in steps between which others have the lock.
func (d *state) compactDue(ctx context.Context) error {
	m, err := d.beginCompaction()
	if m == nil {
		return err
	}
	defer m.Close()
	began := time.Now()
	if err := m.Find(ctx); err != nil {
		return err
	}
	took := time.Since(began)
	for rows := int64(stepRows); rows > 0; {
		took += d.inTurn(func(waited time.Duration) { rows, err = d.stepCompaction(m, rows, waited) })
		if err != nil || ctx.Err() != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.compactedAt, d.compactTook = time.Now(), took
	return nil
}

// beginCompaction chooses what to compact; nil is nothing.
func (d *state) beginCompaction() (*table.Compaction, error) {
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
	m, err := t.Compaction(c)
	if err != nil {
		c.Close()
		return nil, err
	}
	return m, nil
}

// stepCompaction takes a step, or the last one, for whose lock it has waited. It says how many rows the next step should take:
// 0 if there is none. A large transaction ends the compaction: until its commit, every row that is deleted would cost memory.
func (d *state) stepCompaction(m *table.Compaction, rows int64, waited time.Duration) (next int64, err error) {
	began, t := time.Now(), d.tables[m.OID]
	if d.open || !m.Valid(t) {
		return 0, nil
	}
	more, err := m.Step(rows)
	if err == nil && !more {
		err = d.transact(func() error { return t.Writer(d.w).Finish() })
	}
	if err != nil || !more {
		return 0, err
	}
	wanted := min(max(stepTime, waited), stepMost)
	if d.unread() {
		wanted = quietStep
	}
	factor := float64(wanted) / float64(time.Since(began)+1)
	return max(stepRows, int64(float64(rows)*min(2, factor))), nil
}

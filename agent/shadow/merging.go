package shadow

import (
	"fmt"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// mergeAll merges all pending changes in one transaction, so that all tables show the same point in time.
func (d *state) mergeAll() error {
	if d.pendingCount == 0 {
		d.mergedAt = time.Now()
		return nil
	}
	start, n := time.Now(), d.pendingCount
	err := d.transact(func() error { return d.mergePending(d.pos.Commit, nil) })
	d.mergedAt = time.Now()
	d.mergeTook = d.mergedAt.Sub(start)
	d.mergeEach = d.mergeTook / time.Duration(n)
	return err
}

// mergeBatch is the number of changes that the background merges per turn, while others wait for the lock. The larger
// idleMergeBatch applies while there are no readers, because each merge has a fixed overhead.
const (
	mergeBatch     = 5_000
	idleMergeBatch = 20_000
)

// maxSpareSlices is the number of entry slices kept for reuse.
const maxSpareSlices = 4

// mergeDue reports whether the background should merge. Slow merges and idle periods lengthen the interval.
func (d *state) mergeDue() bool {
	pause := 2*time.Second + 20*d.mergeTook
	if d.idle() && d.pendingCount < idleMergeBatch {
		pause = 30 * time.Second
	}
	return !d.open && d.pendingCount > 0 && (d.full() || time.Since(d.mergedAt) > pause)
}

// inTurn runs a piece of background work under the lock and returns its duration. Only one piece waits for the lock at
// a time. While there are readers, inTurn then pauses for the same duration, up to stepTime, so that appends and
// queries do not queue behind all background work.
func (d *state) inTurn(f func()) (took time.Duration) {
	d.turn.Lock()
	defer d.turn.Unlock()
	d.mu.Lock()
	began := time.Now()
	f()
	took = time.Since(began)
	pause := time.Millisecond // lets a waiter acquire the lock
	if !d.idle() && !d.full() {
		pause = min(took, stepTime)
	}
	d.mu.Unlock()
	time.Sleep(pause)
	return took
}

// mergeInTurn is the background version of mergeAll. It releases the lock between portions of whole transactions.
// Recently read tables always show the same point in time.
func (d *state) mergeInTurn() (err error) {
	d.mu.Read()
	upTo := d.pos.N
	d.mu.Unlock()
	took, merged := time.Duration(0), 0
	for more := true; more && err == nil; {
		took += d.inTurn(func() {
			before := d.pendingCount
			more, err = d.mergePortion(upTo)
			merged += before - d.pendingCount
		})
	}
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if merged > 0 {
		d.mergeTook, d.mergeEach = took, took/time.Duration(merged)
	}
	d.mergedAt = time.Now()
	return nil
}

// mergePortion merges some of the changes up to a record number, and reports whether there were any.
func (d *state) mergePortion(upTo int64) (bool, error) {
	if d.open || d.db.Load().Invalid() {
		return false, nil
	}
	which := d.nextTurn(upTo)
	if len(which) == 0 {
		return false, nil
	}
	return true, d.transact(func() error {
		return d.mergePending(d.pos.Commit, func(oid uint32) history.LSN { return which[oid] })
	})
}

// nextTurn chooses tables with changes up to a record number, and the commit up to which to merge each.
func (d *state) nextTurn(upTo int64) map[uint32]history.LSN {
	now, n, together, due, most := time.Now(), 0, maxLSN, false, mergeBatch
	if d.idle() {
		most = idleMergeBatch
	}
	asked, others := map[uint32]history.LSN{}, map[uint32]history.LSN{}
	for oid, tl := range d.pending {
		if len(tl.Entries) == 0 {
			continue
		}
		until := tl.Entries[min(len(tl.Entries), most)-1].LSN
		switch {
		case now.Sub(d.asked[oid]) < recentReadWindow:
			asked[oid], together, due = 0, min(together, until), due || tl.Entries[0].N <= upTo
		case n < most && tl.Entries[0].N <= upTo:
			n += len(tl.Entries)
			others[oid] = until
		}
	}
	if !due {
		return others
	}
	for oid := range asked {
		asked[oid] = together
	}
	return asked
}

const maxLSN = ^history.LSN(0)

// recentReadWindow is how long a table is merged together with the others after a statement resolved it. It exceeds the time
// that any statement takes from resolving its tables to taking its snapshot.
const recentReadWindow = time.Hour

// noteRead records that a statement will read a table or its partitions.
func (d *state) noteRead(oid uint32) {
	now := time.Now()
	d.lastAsked.Store(now.UnixNano())
	if t := d.tables[oid]; t != nil && len(t.Gens) > 0 {
		d.asked[oid] = now
		return
	}
	for _, t := range d.tables.PartsOf(oid) {
		d.asked[t.OID] = now
	}
}

// LastRead returns when a statement last resolved a table.
func (d *state) LastRead() time.Time { return time.Unix(0, d.lastAsked.Load()) }

func (d *state) idle() bool { return time.Since(d.LastRead()) > 5*time.Second }

// mergeFor merges a table's pending changes in one transaction with those of all recently read tables. A statement
// resolves its tables one by one, yet sees them at one point in time and waits for no other table. While a large
// transaction is open, everything before it is already merged.
func (d *state) mergeFor(oid uint32) error {
	if d.open {
		return nil
	}
	now := time.Now()
	which := func(o uint32) history.LSN {
		if o == oid || now.Sub(d.asked[o]) < recentReadWindow {
			return maxLSN
		}
		return 0
	}
	for o, tl := range d.pending {
		if len(tl.Entries) > 0 && which(o) > 0 {
			if d.mu.waitWritable() {
				return d.mergeFor(oid)
			}
			return d.transact(func() error { return d.mergePending(d.pos.Commit, which) })
		}
	}
	return nil
}

// mergePending applies the pending changes, whose last commit is upTo, in the open transaction. If which is not nil, it
// returns the commit up to which to merge a table, or 0 to skip the table.
func (d *state) mergePending(upTo history.LSN, which func(oid uint32) history.LSN) error {
	if !d.open { // DuckDB uses memory for each row flushed in a partial chunk
		if err := d.out.flush(); err != nil {
			return err
		}
	}
	d.pos.mergedN = d.pos.N
	for oid, tl := range d.pending {
		t := d.tables[oid]
		if len(tl.Entries) == 0 {
			continue
		}
		var rest *table.Pending
		if which != nil {
			until := which(oid)
			if tl.Entries[0].LSN > until {
				d.pos.mergedN = min(d.pos.mergedN, tl.Entries[0].N-1)
				continue
			}
			rest = tl.Split(until)
		}
		if err := t.Writer(d.w).Merge(tl, d.options.Direct); err != nil {
			return fmt.Errorf("merge changes of %s.%s: %w", tl.Shape.Schema, tl.Shape.Name, err)
		}
		d.pendingCount -= len(tl.Entries)
		d.pendingBytes -= tl.Bytes
		merged := d.pos.N
		clear(tl.Entries) // the slice is reused
		if rest == nil {
			delete(d.pending, oid)
			if len(d.spare) < maxSpareSlices && cap(tl.Entries) <= idleMergeBatch {
				d.spare = append(d.spare, tl.Entries[:0])
			}
		} else {
			d.pending[oid], merged = rest, rest.Entries[0].N-1
			d.pos.mergedN = min(d.pos.mergedN, merged)
		}
		if which != nil {
			t.MergedN, t.Changed = merged, true
		}
	}
	if d.pendingCount == 0 {
		d.pending = map[uint32]*table.Pending{} // also drops cached rows of tables without changes
		d.pos.merged = upTo
	}
	return nil
}

// readPending rebuilds the pending changes from the records stored since the last merge.
func (d *state) readPending() error {
	rows, err := d.w.Rows("SELECT lsn, oid, op, row_before, row_after, n FROM (FROM journal UNION ALL BY NAME "+
		"FROM changes) WHERE kind = $1 AND n > $2 ORDER BY n", int32(journalApplied), d.pos.mergedN)
	if err != nil {
		return err
	}
	for _, r := range rows {
		e := table.Entry{N: r[5].(int64), LSN: lsn(r[0]), Op: change.Op(r[2].(int64)), Before: table.PackedIn(r[3]),
			After: table.PackedIn(r[4])}
		t := d.tables[uint32(r[1].(int64))]
		if t == nil || e.N <= t.MergedN {
			continue
		}
		d.addPending(t, e)
	}
	return nil
}

func (d *state) pendingOf(t *table.Table) *table.Pending {
	tl := d.pending[t.OID]
	if tl == nil {
		tl = &table.Pending{Shape: t.Shape()}
		if n := len(d.spare); n > 0 {
			tl.Entries, d.spare = d.spare[n-1], d.spare[:n-1]
		}
		d.pending[t.OID] = tl
	}
	return tl
}

func (d *state) addPending(t *table.Table, e table.Entry) {
	d.pendingCount++
	d.pendingBytes += d.pendingOf(t).Add(e)
}

package shadow

import (
	"fmt"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// pendingChanges holds the changes that are in the change log but not yet in their tables. Callers hold the writer lock.
type pendingChanges struct {
	options *Options
	file    *dbFile
	journal *journal
	tables  *registry

	byTable map[uint32]*table.Pending
	count   int
	bytes   int
	spare   [][]table.Entry // empty slices for reuse
}

// maxBytes returns the size at which the writer merges the pending changes itself.
func (pc *pendingChanges) maxBytes() int { return min(128<<20, int(pc.file.memory/4)) }

// maxSpareSlices is the number of entry slices kept for reuse.
const maxSpareSlices = 4

func (pc *pendingChanges) reset() { pc.byTable, pc.count, pc.bytes = map[uint32]*table.Pending{}, 0, 0 }

// takeOver continues with the changes that n has loaded from the reopened file.
func (pc *pendingChanges) takeOver(n *pendingChanges) {
	pc.byTable, pc.count, pc.bytes = n.byTable, n.count, n.bytes
}

// mergeAll applies all pending changes in the open transaction.
func (pc *pendingChanges) mergeAll() error { return pc.merge(pc.journal.pos.Commit, nil) }

// merge applies the pending changes, whose last commit is upTo, in the open transaction. If which is not nil, it
// returns the commit up to which to merge a table, or 0 to skip the table.
func (pc *pendingChanges) merge(upTo history.LSN, which func(oid uint32) history.LSN) error {
	if !pc.journal.open { // DuckDB uses memory for each row flushed in a partial chunk
		if err := pc.journal.out.flush(); err != nil {
			return err
		}
	}

	allMerged := pc.journal.pos.N // the record before the first change that stays pending
	for oid, tl := range pc.byTable {
		t := pc.tables.all[oid]
		if len(tl.Entries) == 0 {
			continue
		}

		var rest *table.Pending
		if which != nil {
			until := which(oid)
			if tl.Entries[0].LSN > until {
				allMerged = min(allMerged, tl.Entries[0].N-1)
				continue
			}
			rest = tl.Split(until)
		}
		spareMemory := pc.file.accountInsert(len(tl.Shape.Columns))
		if err := t.Writer(pc.file.w).Merge(tl, pc.options.Direct, spareMemory); err != nil {
			return fmt.Errorf("merge changes of %s.%s: %w", tl.Shape.Schema, tl.Shape.Name, err)
		}

		pc.count -= len(tl.Entries)
		pc.bytes -= tl.Bytes
		merged := pc.journal.pos.N
		clear(tl.Entries) // the slice is reused
		if rest == nil {
			delete(pc.byTable, oid)
			if len(pc.spare) < maxSpareSlices && cap(tl.Entries) <= idleMergeBatch {
				pc.spare = append(pc.spare, tl.Entries[:0])
			}
		} else {
			pc.byTable[oid], merged = rest, rest.Entries[0].N-1
			allMerged = min(allMerged, merged)
		}
		if which != nil {
			t.MergedN, t.Changed = merged, true
		}
	}

	if pc.count > 0 {
		pc.journal.notePartialMerge(allMerged)
		return nil
	}
	pc.byTable = map[uint32]*table.Pending{} // also drops cached rows of tables without changes
	pc.journal.noteFullMerge(upTo)
	return nil
}

// load rebuilds the pending changes from the records stored since the last merge.
func (pc *pendingChanges) load() error {
	rows, err := pc.file.w.Rows("SELECT lsn, oid, op, row_before, row_after, n FROM (FROM journal UNION ALL BY NAME "+
		"FROM changes) WHERE kind = $1 AND n > $2 ORDER BY n", int32(journalApplied), pc.journal.pos.mergedN)
	if err != nil {
		return err
	}
	for _, r := range rows {
		e := table.Entry{N: r[5].(int64), LSN: lsn(r[0]), Op: change.Op(r[2].(int64)), Before: table.PackedIn(r[3]),
			After: table.PackedIn(r[4])}
		if t := pc.tables.all[uint32(r[1].(int64))]; t != nil && e.N > t.MergedN {
			pc.add(t, e)
		}
	}
	return nil
}

func (pc *pendingChanges) of(t *table.Table) *table.Pending {
	tl := pc.byTable[t.OID]
	if tl == nil {
		tl = &table.Pending{Shape: t.Shape()}
		if n := len(pc.spare); n > 0 {
			tl.Entries, pc.spare = pc.spare[n-1], pc.spare[:n-1]
		}
		pc.byTable[t.OID] = tl
	}
	return tl
}

func (pc *pendingChanges) add(t *table.Table, e table.Entry) {
	pc.count++
	pc.bytes += pc.of(t).Add(e)
}

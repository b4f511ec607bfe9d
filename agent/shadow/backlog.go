package shadow

import (
	"context"
	"fmt"
	"math"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// Backlog calls each for the table's changes that are in the change log but not in the copy, in commit order.
func (l *Load) Backlog(ctx context.Context, each func(*change.Change)) error {
	ld := l.loads
	shape := func(version int32) *change.Relation {
		ld.mu.Read()
		defer ld.mu.Unlock()
		return ld.tables.tableOf(l.Relation.OID).ShapeVersion(version)
	}
	return l.readBacklog(ld.file.readIn(ctx), shape, func(txs []change.Tx) error {
		for i := range txs {
			each(&txs[i].Changes[0])
		}
		return nil
	})
}

// logPosition identifies a change.
type logPosition struct {
	LSN history.LSN
	Seq int64
}

// readBacklog passes the backlog to each in batches of bounded size, with one change per Tx.
func (l *Load) readBacklog(read table.Read, shape func(int32) *change.Relation, each func([]change.Tx) error) error {
	const changeOverhead, valueOverhead = 256, 32 // bytes of memory
	ends, err := duckdb.Collect[logPosition](read(statement("backlogBatches", "oid", l.Relation.OID,
		"since", uint64(l.Since), "bytes", replayBytes, "overhead", changeOverhead+valueOverhead*len(l.Gen.Types))))
	if err != nil {
		return err
	}

	after := logPosition{l.Since, math.MaxInt64}
	for _, end := range ends {
		rows, err := read("SELECT lsn, xid, commit_time, version, op, row_before, row_after FROM changes WHERE oid = $1 "+
			"AND lsn BETWEEN $2 AND $4 AND (lsn > $2 OR seq > $3) AND (lsn < $4 OR seq <= $5) ORDER BY lsn, seq",
			l.Relation.OID, uint64(after.LSN), after.Seq, uint64(end.LSN), end.Seq)
		if err != nil {
			return err
		}
		txs, err := l.decodeBacklog(rows, shape)
		if err != nil {
			return err
		}
		if err := each(txs); err != nil {
			return err
		}
		after = end
	}
	return nil
}

func (l *Load) decodeBacklog(rows [][]any, shape func(int32) *change.Relation) (txs []change.Tx, err error) {
	checked := int32(0)
	for _, r := range rows {
		tx := change.Tx{CommitLSN: lsn(r[0]), XID: uint32(r[1].(int64)), CommitTime: duckdb.Time(r[2])}
		if l.Shows(tx.CommitLSN, tx.XID) {
			continue
		}
		version := int32(r[3].(int64))
		if version != checked && !table.SchemaRenamed(shape(version), &l.Relation) {
			return nil, ErrOutdated
		}
		checked = version

		c := change.Change{Op: change.Op(r[4].(int64)), Relation: &l.Relation}
		if c.Before, err = table.PackedIn(r[5]).Values(); err != nil {
			return nil, err
		}
		if c.After, err = table.PackedIn(r[6]).Values(); err != nil {
			return nil, err
		}
		tx.Changes = []change.Change{c}
		txs = append(txs, tx)
	}
	return txs, nil
}

// applyBacklog merges the backlog into the installed copy, in the open transaction. A replay finds the same changes in
// its change log.
func (l *Load) applyBacklog(t *table.Table) error {
	ld := l.loads
	if l.Since == 0 || l.Since >= ld.journal.pos.Commit {
		return nil
	}

	w, pending, risky := t.Writer(ld.file.w), &table.Pending{Shape: t.Shape()}, table.Risky(&l.Gen)
	var packer writer
	merge := func() error {
		if len(pending.Entries) == 0 {
			return nil
		}
		full := pending
		pending = &table.Pending{Shape: t.Shape()}
		return w.Merge(full, ld.options.Direct, ld.file.accountInsert(len(l.Gen.Types)))
	}

	return l.readBacklog(ld.file.w.Rows, t.ShapeVersion, func(txs []change.Tx) error {
		for i, tx := range txs {
			after, err := w.CompleteLogged(pending, txs[i:])
			if err != nil {
				return err
			}
			for _, k := range risky {
				if after != nil && after[k].State == change.Set && !duckdb.Fits(l.Gen.Types[k], after[k].Text) {
					return fmt.Errorf("%w: %w", ErrOutdated, ErrAsText)
				}
			}

			rows := packer.pack(pair{tx.Changes[0].Before, after})
			pending.Add(table.Entry{LSN: tx.CommitLSN, Op: tx.Changes[0].Op, Before: rows[0], After: rows[1]})
			t.Used = table.Mark{LSN: tx.CommitLSN, Time: tx.CommitTime}
			if pending.Bytes > 2*replayBytes { // TOAST values have enlarged the batch
				if err := merge(); err != nil {
					return err
				}
			}
		}
		return merge()
	})
}

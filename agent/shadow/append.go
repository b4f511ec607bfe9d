package shadow

import (
	"context"
	"errors"
	"fmt"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// stream stores the primary's transactions and catalog observations in commit order.
type stream struct{ *state }

// relationCache caches the data that Append derives from a relation message.
type relationCache struct {
	message *change.Relation
	t       *table.Table
	version int32
	form    *form
	risky   []int // columns whose values may not fit their DuckDB type
	labeled []int // columns that may contain an outdated label
}

// Append stores transactions in commit order, and updates the change log and the position atomically. Transactions that
// are already stored are skipped. A part without Last opens a transaction, which the part with Last commits or Abort
// discards. When Append returns after a part with Last, everything up to that commit is durable. An error discards all
// uncommitted changes. Append takes ownership of the changes and replaces their large values.
func (d stream) Append(ctx context.Context, txs []change.Tx) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.partsLost {
		return errors.New("the first parts of a transaction were lost when the shadow's file was opened again")
	}
	began := d.open
	for i := range txs {
		tx := &txs[i]
		if tx.CommitLSN <= d.pos.Last() {
			d.skip(tx)
			continue
		}
		if !began {
			if err := d.w.Begin(); err != nil {
				return err
			}
			began = true
		}
		if err := d.appendTx(ctx, txs[i:]); err != nil {
			d.rollback()
			return fmt.Errorf("append transaction at %s: %w", tx.CommitLSN, err)
		}
	}
	if !began || d.open {
		return nil
	}
	return d.finish()
}

// skip discards the large values of an already stored transaction, and marks its relation messages as adopted.
func (d stream) skip(tx *change.Tx) {
	for i := range tx.Changes {
		if rel := tx.Changes[i].Relation; rel != nil {
			d.adopted[rel.OID] = rel
		}
		tx.Changes[i].RemoveFiles()
	}
}

func (d stream) finish() error {
	err := d.out.flush()
	if err == nil {
		err = d.save()
	}
	if err != nil {
		d.rollback()
		return err
	}
	if err := d.commit(); err != nil {
		return err
	}
	if d.full() {
		select {
		case d.kick <- struct{}{}:
		default:
		}
	}
	if d.pendingCount >= 400_000 {
		return d.mergeAll() // backpressure: the background merge is behind
	}
	return nil
}

// Abort discards a transaction whose last part has not arrived.
func (d stream) Abort() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.partsLost = false
	if d.open {
		d.rollback()
	}
}

// Passed is like Advance, but only in memory. It allows queries as of that LSN at no cost.
func (d stream) Passed(to history.LSN) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.passed = max(d.passed, to)
}

// Advance records that the stream has reached an LSN without new changes. The LSN may be confirmed to the primary once
// it is sealed; see Sealed.
func (d stream) Advance(_ context.Context, to history.LSN) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open {
		return errors.New("advance the position: a transaction is open")
	}
	if to <= d.pos.End {
		return nil
	}
	d.pos.End = to
	if err := d.w.Exec("UPDATE position SET end_lsn = $1, looked_lsn = $2, looked_time = $3", uint64(to),
		uint64(d.polled.LSN), d.polled.Time); err != nil {
		d.pos.End = d.stored.End
		return err
	}
	d.stored.End = to
	return nil
}

// appendTx appends txs[0]. The other transactions are only used to prefetch the values that they will need.
func (d stream) appendTx(ctx context.Context, txs []change.Tx) error {
	tx := &txs[0]
	if !tx.Last && !d.open {
		if err := d.split(); err != nil {
			return err
		}
	}
	if d.out == nil {
		var err error
		if d.out, err = openWriter(d.w); err != nil {
			return err
		}
	}
	merged := d.pos.mergedN
	for i := range tx.Changes {
		if err := ctx.Err(); err != nil {
			return err
		}
		if d.pendingBytes >= maxPendingBytes { // rows can grow far beyond their streamed size; see table.Writer.Complete
			if err := d.mergePending(d.pos.Commit, nil); err != nil {
				return err
			}
		}
		if err := d.appendChange(txs, i); err != nil {
			return err
		}
	}
	// A large transaction or a column change can leave a transaction partly merged. Merge the rest before the commit,
	// or readers that already resolved a table would see part of the transaction.
	if d.open && d.full() || tx.Last && (d.open || d.pos.mergedN != merged) {
		if err := d.mergePending(tx.CommitLSN, nil); err != nil {
			return err
		}
	}
	if tx.Last {
		d.open = false
		d.pos.Commit, d.pos.End = tx.CommitLSN, tx.EndLSN
		if !tx.CommitTime.IsZero() { // a non-transactional message has no time and may not be resent
			d.pos.Proof, d.pos.Time, d.lastCommitAt = tx.CommitLSN, tx.CommitTime, time.Now()
		}
		d.pos.Transactions++
	}
	return nil
}

// split merges and commits everything before a large transaction, so that readers need no merge while it is open.
func (d stream) split() error {
	if err := d.mergePending(d.pos.Commit, nil); err != nil {
		return err
	}
	if err := d.save(); err != nil {
		return err
	}
	if err := d.commit(); err != nil {
		return err
	}
	if err := d.w.Begin(); err != nil {
		return err
	}
	d.open, d.before = true, d.tables.Copy()
	return nil
}

var errNoStorage = errors.New("table has not been loaded")

// appendMessage appends a logical decoding message.
func (d stream) appendMessage(tx *change.Tx, c *change.Change) error {
	if _, kept := table.ReferenceIn(c.After[1].Text); !kept || !d.replaying {
		c.Op = messageOp(c)
	}
	if !d.replaying {
		if _, _, err := d.externalize(d.valueWriter(), nil, c.After, true); err != nil {
			return err
		}
	}
	rows := pair{nil, c.After}
	_, err := d.record(messages, tx, c, journalLogged, d.out.pack(rows), rows)
	return err
}

func (d stream) appendChange(txs []change.Tx, i int) error {
	tx := &txs[0]
	c := &tx.Changes[i]
	if c.Relation == nil {
		return d.appendMessage(tx, c)
	}
	k, err := d.resolve(c.Relation, tx)
	if err != nil {
		return fmt.Errorf("table %s.%s: %w", c.Relation.Schema, c.Relation.Name, err)
	}
	if err := errors.Join(d.externalizeChange(k, c.Relation, c.Before, true),
		d.externalizeChange(k, c.Relation, c.After, true)); err != nil {
		return err
	}
	after := c.After
	if table.HasUnchanged(after) {
		if after, _, err = k.t.Writer(d.w).Complete(d.pendingOf(k.t), txs, i); err != nil {
			return err
		}
		if err := d.externalizeChange(k, c.Relation, after, false); err != nil { // releases before format 4 stored large values inline
			return err
		}
	}
	stored, sure := d.old.translate(k, tx, pair{c.Before, after})
	applies, err := d.applies(k, tx, stored[1], sure)
	if err != nil {
		return err
	}
	kind, rows := journalLogged, d.out.pack(stored)
	if applies {
		kind = journalApplied
		d.addPending(k.t, table.Entry{N: d.pos.N + 1, LSN: tx.CommitLSN, Op: c.Op, Before: rows[0], After: rows[1]})
	}
	octal, err := d.record(k.form, tx, c, kind, rows, stored)
	if octal {
		noteOctal(k.t)
	}
	return err
}

// applies reports whether a change must be applied to its table. It is not applied if the table's copy already includes
// it or is still pending. If the change's values are not sure, the table must be copied again.
func (d stream) applies(k *relationCache, tx *change.Tx, after []change.Value, sure bool) (bool, error) {
	if !k.t.Synced || k.t.Unlogged || k.t.Dropped != 0 { // an unlogged or dropped table has reappeared in the stream
		k.t.AwaitTx(tx)
		k.t.Changed = true
		return false, nil
	}
	if k.t.Filter.Holds(tx.CommitLSN, tx.XID) {
		return false, nil
	}
	if !sure {
		k.t.AwaitTx(tx)
		return false, d.journalAmbiguous(k.t)
	}
	if err := d.fit(k, tx, after); err != nil {
		return false, err
	}
	if k.t.Version != k.version {
		return false, errNoStorage
	}
	k.t.Used = table.Mark{LSN: tx.CommitLSN, Time: tx.CommitTime}
	return true, nil
}

package shadow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// stream stores the primary's transactions in commit order.
type stream struct {
	log     *slog.Logger
	mu      *writerLock
	file    *dbFile
	journal *journal
	tables  *registry
	old     *oldTexts
	gaps    *gapLog
	pending *pendingChanges
	tx      *transactor
	merger  *merger
	catalog *catalog

	partsLost bool // the first parts of a large transaction were lost; Append fails until Abort
}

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
func (st *stream) Append(ctx context.Context, txs []change.Tx) error {
	st.file.options.throttle()
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.partsLost {
		return errors.New("the first parts of a transaction were lost when the shadow's file was opened again")
	}
	if err := st.file.db.Load().Err(); err != nil { // the position in memory may include a commit that failed
		return err
	}

	began := st.journal.open
	for i := range txs {
		tx := &txs[i]
		if tx.CommitLSN <= st.journal.pos.Last() {
			st.skip(tx)
			continue
		}
		if !began {
			if err := st.file.w.Begin(); err != nil {
				st.file.claimMemory(err)
				return err
			}
			began = true
		}
		if err := st.appendTx(ctx, txs[i:]); err != nil {
			st.file.claimMemory(err)
			st.tx.rollback()
			return fmt.Errorf("append transaction at %s: %w", tx.CommitLSN, err)
		}
	}

	if !began || st.journal.open {
		return nil
	}
	if err := st.tx.finish(st.journal.out.flush); err != nil {
		return err
	}
	return st.merger.afterAppend()
}

// skip discards the large values of an already stored transaction, and marks its relation messages as adopted.
func (st *stream) skip(tx *change.Tx) {
	for i := range tx.Changes {
		if rel := tx.Changes[i].Relation; rel != nil {
			st.tables.adoptMessage(rel)
		}
		tx.Changes[i].RemoveFiles()
	}
}

// Abort discards a transaction whose last part has not arrived.
func (st *stream) Abort() {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.partsLost = false
	if st.journal.open {
		st.tx.rollback()
	}
}

// discardOpenTransaction prepares for reopening the file. If that loses parts of a transaction, Append fails until Abort.
func (st *stream) discardOpenTransaction() {
	st.partsLost = st.partsLost || st.journal.open
	st.tx.discard()
}

// Passed is like Advance, but only in memory. It allows queries as of that LSN at no cost.
func (st *stream) Passed(to history.LSN) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.journal.advanceInMemory(to)
}

// Advance records that the stream has reached an LSN without new changes. The LSN may be confirmed to the primary once
// it is sealed; see Sealed.
func (st *stream) Advance(_ context.Context, to history.LSN) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.journal.open {
		return errors.New("advance the position: a transaction is open")
	}
	if to <= st.journal.pos.End {
		return nil
	}
	return st.tx.run(func() error { st.journal.advance(to); return nil })
}

// appendTx appends txs[0]. The other transactions are only used to prefetch the values that they will need.
func (st *stream) appendTx(ctx context.Context, txs []change.Tx) error {
	tx := &txs[0]
	if !tx.Last && !st.journal.open {
		if err := st.beginLargeTransaction(); err != nil {
			return err
		}
	}
	if err := st.journal.openWriter(); err != nil {
		return err
	}

	merged := st.journal.pos.mergedN
	for i := range tx.Changes {
		if err := ctx.Err(); err != nil {
			return err
		}
		if st.pending.bytes >= st.pending.maxBytes() { // rows can grow far beyond their streamed size; see table.Writer.Complete
			if err := st.pending.mergeAll(); err != nil {
				return err
			}
		}
		if err := st.appendChange(txs, i); err != nil {
			return err
		}
	}

	// A large transaction or a column change can leave a transaction partly merged. Merge the rest before the commit,
	// or readers that already resolved a table would see part of the transaction.
	if st.journal.open && st.merger.full() || tx.Last && (st.journal.open || st.journal.pos.mergedN != merged) {
		if err := st.pending.merge(tx.CommitLSN, nil); err != nil {
			return err
		}
	}
	if tx.Last {
		st.journal.complete(tx)
	}
	return nil
}

// beginLargeTransaction merges and commits all earlier changes, so that readers need no merge while it is open.
func (st *stream) beginLargeTransaction() error {
	if err := st.tx.finish(st.pending.mergeAll); err != nil {
		return err
	}
	if err := st.file.w.Begin(); err != nil {
		return err
	}
	st.journal.beginLargeTransaction()
	st.tables.preserveCommitted()
	return nil
}

var errNoStorage = errors.New("table has not been loaded")

// appendMessage appends a logical decoding message.
func (st *stream) appendMessage(tx *change.Tx, c *change.Change) error {
	if _, kept := table.ReferenceIn(c.After[1].Text); !kept || !st.file.replaying {
		c.Op = messageOp(c)
	}
	if !st.file.replaying {
		if _, _, err := st.file.externalize(st.journal.valueWriter(), nil, c.After, true); err != nil {
			return err
		}
	}
	rows := pair{nil, c.After}
	_, err := st.journal.record(messages, tx, c, journalLogged, st.journal.out.pack(rows), rows)
	return err
}

func (st *stream) appendChange(txs []change.Tx, i int) error {
	tx := &txs[0]
	c := &tx.Changes[i]
	if c.Relation == nil {
		return st.appendMessage(tx, c)
	}

	k, err := st.resolve(c.Relation, tx)
	if err != nil {
		return fmt.Errorf("table %s.%s: %w", c.Relation.Schema, c.Relation.Name, err)
	}
	if err := errors.Join(st.externalizeChange(k, c.Relation, c.Before, true),
		st.externalizeChange(k, c.Relation, c.After, true)); err != nil {
		return err
	}

	after := c.After
	if table.HasUnchanged(after) {
		if after, err = k.t.Writer(st.file.w).Complete(st.pending.of(k.t), txs, i); err != nil {
			return err
		}
		// Releases before format 4 stored large values inline.
		if err := st.externalizeChange(k, c.Relation, after, false); err != nil {
			return err
		}
	}

	stored, sure := st.old.translate(k, tx, pair{c.Before, after})
	applies, err := st.applies(k, tx, stored[1], sure)
	if err != nil {
		return err
	}

	kind, rows := journalLogged, st.journal.out.pack(stored)
	if applies {
		kind = journalApplied
		st.pending.add(k.t, table.Entry{N: st.journal.pos.N + 1, LSN: tx.CommitLSN, Op: c.Op, Before: rows[0], After: rows[1]})
	}
	octal, err := st.journal.record(k.form, tx, c, kind, rows, stored)
	k.t.NoteOctal(octal)
	return err
}

// applies reports whether a change must be applied to its table. It is not applied if the table's copy already includes
// it or is still pending. If the change's values are not sure, the table must be copied again.
func (st *stream) applies(k *relationCache, tx *change.Tx, after []change.Value, sure bool) (bool, error) {
	if !k.t.Synced || k.t.Unlogged || k.t.Dropped != 0 { // an unlogged or dropped table has reappeared in the stream
		k.t.AwaitTx(tx)
		k.t.Changed = true
		if !sure {
			return false, forgetCopies(st.file.w, k.t.OID)
		}
		return false, nil
	}
	if k.t.Filter.Holds(tx.CommitLSN, tx.XID) {
		return false, nil
	}
	if !sure {
		k.t.AwaitTx(tx)
		return false, st.tables.journalAmbiguous(k.t)
	}
	if err := st.fit(k, tx, after); err != nil {
		return false, err
	}
	if k.t.Version != k.version {
		return false, errNoStorage
	}
	k.t.Used = table.Mark{LSN: tx.CommitLSN, Time: tx.CommitTime}
	return true, nil
}

// resolve finds a change's table and version, and alters the table if the definition is new.
func (st *stream) resolve(message *change.Relation, tx *change.Tx) (*relationCache, error) {
	if k := st.tables.known[message.OID]; k != nil && k.message == message {
		return k, nil
	}
	rel := message
	t := st.tables.all[rel.OID]
	if t != nil && t.Version > 0 && !st.file.replaying { // segments record the version
		rel = t.Infer(rel)
		if now := t.Shape(); st.tables.adopted[message.OID] == message && table.SchemaRenamed(rel, now) {
			renamed := *now // the stream does not report schema renames
			renamed.Trace, renamed.Later, renamed.KeyConstraint = rel.Trace, rel.Later, rel.KeyConstraint
			rel = &renamed
		}
	}

	st.tables.adoptMessage(message)
	v := message.Version
	if !st.file.replaying {
		var err error
		if v, err = st.tables.version(rel); err != nil {
			return nil, err
		}
	}
	if t == nil {
		t = st.tables.newTable(rel.OID)
		st.tables.register(t)
	}

	k := &relationCache{message: message, t: t, version: v, form: st.tables.forms.of(shapeKey{rel.OID, v}),
		labeled: st.labeled(rel)}
	if t.Filter.Holds(tx.CommitLSN, tx.XID) {
		return k, nil // older than the copy's definition; only the change log needs it
	}
	if t.Status() == table.Loaded && !t.Unlogged {
		if err := st.adapt(t, rel, v, tx); err != nil {
			return nil, fmt.Errorf("change the table's shape: %w", err)
		}
	}
	if t.Status() == table.Loaded {
		k.risky = table.Risky(t.Current())
	}
	st.tables.cacheRelation(k)
	return k, nil
}

// adapt alters a table to match a change's definition. During a replay, journal events do this instead.
func (st *stream) adapt(t *table.Table, rel *change.Relation, v int32, tx *change.Tx) error {
	if st.file.replaying {
		return nil
	}
	t.Shaped = &table.Xact{LSN: tx.CommitLSN, XID: tx.XID}
	t.Changed = true
	if err := t.Writer(st.file.w).CheckKeyConstraint(rel); err != nil {
		return err
	}
	if err := st.catalog.reshape(t, v, rel, table.Mark{LSN: tx.CommitLSN, Time: tx.CommitTime}); err != nil {
		return err
	}
	t.Trace = cmp.Or(rel.Trace, t.Trace)
	return nil
}

// fit switches a column to text storage if its DuckDB type cannot hold a value of the row.
func (st *stream) fit(k *relationCache, tx *change.Tx, row []change.Value) error {
	for _, i := range k.risky {
		if i < len(row) && row[i].State == change.Set && !duckdb.Fits(k.t.Current().Types[i], row[i].Text) {
			if err := st.widen(k.t, i, table.Mark{LSN: tx.CommitLSN, Time: tx.CommitTime}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (st *stream) widen(t *table.Table, col int, in table.Mark) error {
	if err := st.pending.mergeAll(); err != nil {
		return err
	}
	name := t.Shape().Columns[col].Name
	st.log.Warn("a column is kept as text from now on, because its DuckDB type cannot hold one of its values", "table",
		t.Shape().Name, "column", name)
	st.tables.invalidateRelations()
	return t.Writer(st.file.w).Widen(col, st.journal.last(), in)
}

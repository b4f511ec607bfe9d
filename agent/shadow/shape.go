package shadow

import (
	"cmp"
	"fmt"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
)

// resolve finds a change's table and version, and alters the table if the definition is new.
func (st *stream) resolve(message *change.Relation, tx *change.Tx) (*relationCache, error) {
	if k := st.tables.known[message.OID]; k != nil && k.message == message {
		return k, nil
	}
	rel := message
	t := st.tables.all[rel.OID]
	if t != nil && t.Version > 0 && !st.file.replaying { // segments record the version
		rel = table.Numbered(rel, t.Shape())
		if now := t.Shape(); st.tables.adopted[message.OID] == message && table.SchemaRenamed(rel, now) {
			renamed := *now // the stream does not report schema renames
			renamed.Trace, rel = rel.Trace, &renamed
		}
	}
	st.tables.adopted[message.OID] = message
	v := message.Version
	if !st.file.replaying {
		var err error
		if v, err = st.tables.version(rel); err != nil {
			return nil, err
		}
	}
	if t == nil {
		t = st.tables.newTable(rel.OID)
		st.tables.all[rel.OID] = t
		t.Changed = true
	}
	k := &relationCache{message: message, t: t, version: v, form: st.tables.forms.of(shapeKey{rel.OID, v}),
		labeled: st.labeled(rel)}
	if t.Filter.Holds(tx.CommitLSN, tx.XID) {
		return k, nil // older than the copy's definition; only the change log needs it
	}
	if t.Synced && t.Dropped == 0 && !t.Unlogged {
		if err := st.adapt(t, rel, v, tx); err != nil {
			return nil, fmt.Errorf("change the table's shape: %w", err)
		}
	}
	if t.Synced && t.Dropped == 0 {
		k.risky = table.Risky(t.Current())
	}
	st.tables.known[message.OID] = k
	return k, nil
}

// adapt alters a table to match a change's definition. During a replay, journal events do this instead.
func (st *stream) adapt(t *table.Table, rel *change.Relation, v int32, tx *change.Tx) error {
	if st.file.replaying {
		return nil
	}
	t.Shaped = &table.Xact{LSN: tx.CommitLSN, XID: tx.XID}
	t.Changed = true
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
	clear(st.tables.known)
	return t.Writer(st.file.w).Widen(col, st.journal.last(), in)
}

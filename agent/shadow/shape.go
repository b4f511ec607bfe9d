package shadow

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
)

// resolve finds a change's table and version, and alters the table if the definition is new.
func (d stream) resolve(message *change.Relation, tx *change.Tx) (*relationCache, error) {
	if k := d.known[message.OID]; k != nil && k.message == message {
		return k, nil
	}
	rel := message
	t := d.tables[rel.OID]
	if t != nil && t.Version > 0 && !d.replaying { // segments record the version
		rel = table.Numbered(rel, t.Shape())
		if now := t.Shape(); d.adopted[message.OID] == message && table.SchemaRenamed(rel, now) {
			renamed := *now // the stream does not report schema renames
			renamed.Trace, rel = rel.Trace, &renamed
		}
	}
	d.adopted[message.OID] = message
	v := message.Version
	if !d.replaying {
		var err error
		if v, err = d.version(rel); err != nil {
			return nil, err
		}
	}
	if t == nil {
		t = d.newTable(rel.OID)
		d.tables[rel.OID] = t
		t.Changed = true
	}
	k := &relationCache{message: message, t: t, version: v, form: d.forms.of(shapeKey{rel.OID, v}), labeled: d.labeled(rel)}
	if t.Filter.Holds(tx.CommitLSN, tx.XID) {
		return k, nil // older than the copy's definition; only the change log needs it
	}
	if t.Synced && t.Dropped == 0 && !t.Unlogged {
		if err := d.adapt(t, rel, v, tx); err != nil {
			return nil, fmt.Errorf("change the table's shape: %w", err)
		}
	}
	if t.Synced && t.Dropped == 0 {
		k.risky = table.Risky(t.Current())
	}
	d.known[message.OID] = k
	return k, nil
}

// adapt alters a table to match a change's definition. During a replay, journal events do this instead.
func (d stream) adapt(t *table.Table, rel *change.Relation, v int32, tx *change.Tx) error {
	if d.replaying {
		return nil
	}
	t.Shaped = &table.Xact{LSN: tx.CommitLSN, XID: tx.XID}
	t.Changed = true
	if t.Version != v || !table.RowsKept(t.Trace, rel.Trace, nil, rel) {
		if err := d.reshape(t, v, rel.Trace, !table.Twins(t.Shape(), rel),
			table.Mark{LSN: tx.CommitLSN, Time: tx.CommitTime}); err != nil {
			return err
		}
	}
	if rel.Trace != nil {
		t.Trace = rel.Trace
	}
	return nil
}

// Reshape alters a table to a definition from the catalog, for a column change that no row change has followed yet.
// seen is the snapshot of the catalog poll. Reshape does nothing if the stream has delivered a newer definition.
func (d stream) Reshape(_ context.Context, rel *change.Relation, seen *table.Filter, at table.Mark) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.tables[rel.OID]
	if d.open || t == nil || !t.Synced || t.Dropped != 0 {
		return nil
	}
	if t.Shaped != nil && !seen.Holds(t.Shaped.LSN, t.Shaped.XID) {
		return nil
	}
	if table.SameShape(t.Shape(), rel) && reflect.DeepEqual(t.Trace, rel.Trace) {
		return d.compute(t, rel.Generated, at)
	}
	return d.transact(func() error {
		v, err := d.version(rel)
		if err != nil {
			return err
		}
		if t.Version != v || !table.RowsKept(t.Trace, rel.Trace, nil, rel) {
			// Streamed rows may already have the new columns, because a commit reaches the WAL before it becomes
			// visible.
			err = d.reshape(t, v, rel.Trace, !table.Twins(t.Shape(), rel), at)
		}
		t.Trace, t.Changed = rel.Trace, true
		t.Compute(rel.Generated, at)
		return err
	})
}

// reshape merges all changes and moves a table's rows to storage for a new definition. It marks the table for a new
// copy instead if the new rows cannot be derived from the old ones, or if sure is false because it is unknown which
// changes preceded the new definition.
func (d stream) reshape(t *table.Table, v int32, trace *change.Trace, sure bool, in table.Mark) error {
	lost := !sure || !t.Carries(v, trace)
	if err := d.addEvent(event{Reshape: &reshaped{OID: t.OID, Version: v, Lost: lost, In: in}}); err != nil {
		return err
	}
	return d.carryOver(t, v, lost, in)
}

// fit switches a column to text storage if its DuckDB type cannot hold a value of the row.
func (d stream) fit(k *relationCache, tx *change.Tx, row []change.Value) error {
	for _, i := range k.risky {
		if i < len(row) && row[i].State == change.Set && !duckdb.Fits(k.t.Current().Types[i], row[i].Text) {
			if err := d.widen(k.t, i, table.Mark{LSN: tx.CommitLSN, Time: tx.CommitTime}); err != nil {
				return err
			}
		}
	}
	return nil
}

// AsText lists a table's current and former columns that are or were stored as text instead of their DuckDB type.
func (d reader) AsText(oid uint32) []string {
	d.mu.Read()
	defer d.mu.Unlock()
	found := map[string]bool{}
	for _, t := range d.committed() {
		if t.OID == oid || t.WasPartOf(oid) {
			t.AddTextColumns(found)
		}
	}
	return slices.Sorted(maps.Keys(found))
}

func (d stream) widen(t *table.Table, col int, in table.Mark) error {
	if err := d.mergePending(d.pos.Commit, nil); err != nil {
		return err
	}
	name := t.Shape().Columns[col].Name
	d.log.Warn("a column is kept as text from now on, because its DuckDB type cannot hold one of its values", "table",
		t.Shape().Name, "column", name)
	clear(d.known)
	return t.Writer(d.w).Widen(col, d.last(), in)
}

// carryOver performs reshape once it is known whether the rows are lost.
func (d stream) carryOver(t *table.Table, v int32, lost bool, in table.Mark) error {
	if err := d.mergePending(d.pos.Commit, nil); err != nil {
		return err
	}
	clear(d.known)
	return t.Writer(d.w).Reshape(v, lost, d.last(), d.polled, in)
}

// Place records the parents of each table as of now. same is the last time at which the catalog showed the previous
// parents, or zero. Tables that are not loaded yet are left to a later call.
func (d stream) Place(_ context.Context, parents map[uint32][]uint32, now, same table.Mark) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open {
		return nil
	}
	return d.transact(func() error {
		before, whole := d.placed, true
		if same.LSN > before.LSN {
			before = same
		}
		for oid, of := range parents {
			t := d.tables[oid]
			if t != nil && t.Unlogged { // an unlogged table can leave parents but not join any
				of = slices.DeleteFunc(slices.Clone(of), func(parent uint32) bool { return !t.PartOf(parent) })
			}
			if t == nil || !t.Synced && !t.Unlogged {
				whole = false
			} else if t.Place(of, now, before) {
				t.Changed = true
			}
		}
		d.placed = before
		words := map[string]string{}
		if whole {
			d.placed = now
			words["whole"] = "true"
		}
		b, err := json.Marshal(d.placed)
		if err != nil {
			return err
		}
		words["placed"] = string(b)
		return d.setMeta(words)
	})
}

// Member describes a table's publication membership. Key changes whenever the stream may have missed changes or the
// table moved to another publication. An empty Key means that the table is not published.
type Member struct {
	Key  string
	From string // the key before a move, if any
	Left bool   // the publication omitted changes
}

// stayedPublished reports whether a table stayed published between two observations of its key. The key consists of the
// publication, its last change, the table's membership, the publication's owner and the partition's attachments.
// Changing the owner also counts as a change of the publication. Keys from earlier releases lack the last two parts.
func stayedPublished(was, now string) bool {
	a, b := strings.Split(was, "/"), strings.Split(now, "/")
	if len(a) < 3 || len(b) < 5 {
		return was == now
	}
	owned := len(a) == 5 && a[3] != b[3]
	return a[0] == b[0] && (a[1] == b[1] || owned) && a[2] == b[2] && (len(a) < 5 || a[4] == b[4])
}

// Published compares the tables' publication memberships with the known ones, and returns the tables whose changes may
// have been missed. Their rows are unknown from the last catalog poll until they are copied again.
func (d stream) Published(_ context.Context, members map[uint32]Member) (lapsed []uint32, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	err = d.transact(func() error {
		for oid, m := range members {
			t := d.tables[oid]
			if t == nil {
				continue // not loaded yet
			}
			was := t.Member
			if was == "" {
				was = d.members[oid]
			}
			if t.Synced && !t.Unlogged && t.Dropped == 0 && was != "" && (m.Left || !stayedPublished(was, cmp.Or(m.From, m.Key))) {
				if err := d.journalLost(t); err != nil {
					return err
				}
				t.Lost.Missed = true
				lapsed = append(lapsed, oid)
			}
			if t.Member != m.Key {
				t.Member = m.Key
				t.Changed = true
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for oid, m := range members {
		d.members[oid] = m.Key
	}
	return lapsed, nil
}

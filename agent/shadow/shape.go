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

// resolve finds the table and the shape that a change has, and brings the table to that shape when it is new.
func (d stream) resolve(message *change.Relation, tx *change.Tx) (*known, error) {
	if k := d.known[message.OID]; k != nil && k.message == message {
		return k, nil
	}
	rel := message
	t := d.tables[rel.OID]
	if t != nil && t.Version > 0 && !d.replaying { // the segments tell the version itself
		rel = table.Numbered(rel, t.Shape())
		if now := t.Shape(); d.adopted[message.OID] == message && table.SchemaRenamed(rel, now) {
			renamed := *now // its schema was renamed since, which the stream does not tell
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
	k := &known{message: message, t: t, version: v, form: d.forms.of(shapeKey{rel.OID, v}), labeled: d.labeled(rel)}
	if t.Filter.Holds(tx.CommitLSN, tx.XID) {
		return k, nil // an older shape than the copy's; only the log needs it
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

// adapt brings a table to the shape that a change has. A replay has no sessions, and the journal tells it of every
// change of shape.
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

// Reshape brings a table to a shape that the catalog showed, for a change of columns that no row has followed yet.
// seen tells which transactions the catalog showed, at its time: where it is older than the shape that the stream
// brought, it is left alone.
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
			// The stream's rows may be of the new columns already: at a commit the catalog shows a change a moment
			// later than the log does.
			err = d.reshape(t, v, rel.Trace, !table.Twins(t.Shape(), rel), at)
		}
		t.Trace, t.Changed = rel.Trace, true
		t.Compute(rel.Generated, at)
		return err
	})
}

// reshape merges everything and gives a table the storage of another shape, with its rows. Where the rows of the new
// shape cannot be known from the old ones, the table is marked for a new copy instead; not sure says that it is not
// known which of the changes came before.
func (d stream) reshape(t *table.Table, v int32, trace *change.Trace, sure bool, in table.Mark) error {
	lost := !sure || !t.Carries(v, trace)
	if err := d.happen(event{Reshape: &reshaped{OID: t.OID, Version: v, Lost: lost, In: in}}); err != nil {
		return err
	}
	return d.carryOver(t, v, lost, in)
}

// fit makes room for values that a column's DuckDB type cannot hold: from then on the column is kept as PostgreSQL's
// text, and that is said.
func (d stream) fit(k *known, tx *change.Tx, row []change.Value) error {
	for _, i := range k.risky {
		if i < len(row) && row[i].State == change.Set && !duckdb.Fits(k.t.Current().Types[i], row[i].Text) {
			if err := d.widen(k.t, i, table.Mark{LSN: tx.CommitLSN, Time: tx.CommitTime}); err != nil {
				return err
			}
		}
	}
	return nil
}

// AsText names the columns of a table, today's and earlier ones, that are or were kept as text although DuckDB has a
// type for them.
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

// carryOver is reshape, when it is known whether the rows are lost.
func (d stream) carryOver(t *table.Table, v int32, lost bool, in table.Mark) error {
	if err := d.mergePending(d.pos.Commit, nil); err != nil {
		return err
	}
	clear(d.known)
	return t.Writer(d.w).Reshape(v, lost, d.last(), d.looked, in)
}

// Place tells which partitioned tables each table is a part of, as the catalog showed at now; same is a time up to
// which it showed what was placed before, zero if there is none. Tables that are not loaded yet are placed by a later
// call.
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
			if t != nil && t.Unlogged { // it leaves what it was a part of, and becomes a part of others once it is logged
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

// Member is how a table's changes reach the stream. Its key is another one whenever changes may have passed it by,
// or the table has moved; an empty key means that none arrive.
type Member struct {
	Key  string
	From string // the key that it had until it moved, if it has
	Left bool   // the publication had left changes out
}

// sameWay says whether a table has been in a publication all the time between two looks at its key, which has the numbers
// of the publication, its last change, the table's place in it, the publication's owner, and the partition's attachments.
// A new owner is a change, too. Earlier releases left the last two out.
func sameWay(was, now string) bool {
	a, b := strings.Split(was, "/"), strings.Split(now, "/")
	if len(a) < 3 || len(b) < 5 {
		return was == now
	}
	owned := len(a) == 5 && a[3] != b[3]
	return a[0] == b[0] && (a[1] == b[1] || owned) && a[2] == b[2] && (len(a) < 5 || a[4] == b[4])
}

// Published compares tables' ways into the stream with those that were known before. Where changes may have passed
// by, the table's rows are not known from the last look at the catalog on, until it is copied again; these tables are
// returned.
func (d stream) Published(_ context.Context, members map[uint32]Member) (lapsed []uint32, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	err = d.transact(func() error {
		for oid, m := range members {
			t := d.tables[oid]
			if t == nil {
				continue // it is to be loaded first
			}
			was := t.Member
			if was == "" {
				was = d.members[oid]
			}
			if t.Synced && !t.Unlogged && t.Dropped == 0 && was != "" && (m.Left || !sameWay(was, cmp.Or(m.From, m.Key))) {
				if err := d.happenLost(t); err != nil {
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

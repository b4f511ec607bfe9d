package table

import (
	"cmp"
	"slices"

	"foreshadow/agent/shadow/change"
)

// Under REPLICA IDENTITY FULL, the stream does not report the primary key, and the catalog may show one that did not
// hold yet when a change was made. Merges therefore use the key only while its constraint is known to have existed
// without interruption: from a catalog poll that the stream has passed, until the catalog was read for the last relation
// message. Dropping a constraint causes a new relation message.
//
// Merges with and without the key have the same result, so none of this is journaled, and a replay does without.

// mergeKeys returns the columns by which merges find the rows of a definition, or nil if they compare whole rows.
// constraint is Table.KeyConstraint.
func mergeKeys(rel *change.Relation, constraint uint32) []int {
	if constraint != 0 {
		return PrimaryKey(rel)
	}
	return Keys(rel)
}

// CheckKeyConstraint stops using the primary key, unless a relation message confirms it. Call it before the changes that
// follow the message are stored.
func (w Writer) CheckKeyConstraint(message *change.Relation) error {
	w.t.streamedConstraint = cmp.Or(message.Later, message).KeyConstraint
	if w.t.streamedConstraint == w.t.KeyConstraint {
		return nil
	}
	return w.SetKeyConstraint(0)
}

// ProvenKeyConstraint returns the value for KeyConstraint after a catalog poll that the stream has passed. rel and seen
// are the poll's definition and snapshot.
func (t *Table) ProvenKeyConstraint(rel *change.Relation, seen *Filter) uint32 {
	if !t.IsCurrentIn(seen) && t.streamedConstraint != rel.KeyConstraint {
		return t.KeyConstraint // the stream knows better
	}
	if !t.Synced || !t.Has(rel) {
		return 0
	}
	return rel.KeyConstraint
}

// IsCurrentIn reports whether a catalog poll's snapshot is at least as new as the last definition from the stream.
func (t *Table) IsCurrentIn(seen *Filter) bool {
	return t.Shaped == nil || seen.Holds(t.Shaped.LSN, t.Shaped.XID)
}

// Has reports whether the current definition equals rel, including its primary key.
func (t *Table) Has(rel *change.Relation) bool {
	return SameShape(t.Shape(), rel) && slices.Equal(PrimaryKey(t.Shape()), PrimaryKey(rel))
}

// SetKeyConstraint starts or stops using the primary key. Before it starts, no change may be pending.
func (w Writer) SetKeyConstraint(oid uint32) error {
	if oid == w.t.KeyConstraint {
		return nil
	}
	if oid == 0 {
		if err := w.Compact(); err != nil {
			return err
		}
	}
	w.t.KeyConstraint, w.t.Changed = oid, true
	return nil
}

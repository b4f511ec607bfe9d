package shadow

import (
	"reflect"

	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

func (d *state) noteCopy(t *table.Table) {
	if t.Filter != nil {
		d.copied.Store(max(d.copied.Load(), uint64(t.Filter.LSN)))
	}
}

// Copied returns an upper bound of the snapshot LSNs of all table copies.
func (d reader) Copied() history.LSN { return history.LSN(d.copied.Load()) }

// Ahead finds, among the tables and their partitions, the one whose copy is furthest ahead of the stream LSN of. It
// returns the table's name and the copy's LSN. The name is empty if no copy is ahead or all share one snapshot.
func (d reader) Ahead(oids []uint32, of history.LSN) (name string, until history.LSN) {
	if d.Copied() <= of {
		return "", 0
	}
	d.mu.Read()
	defer d.mu.Unlock()
	tables, read := d.committed(), table.Set{}
	for _, oid := range oids {
		for _, t := range append(tables.PartsOf(oid), tables[oid]) {
			if t != nil && t.Synced && t.Dropped == 0 && (t.OID == oid || t.PartOf(oid)) {
				read[t.OID] = t
			}
		}
	}
	var latest *table.Table
	for _, t := range read {
		if t.Filter != nil && t.Filter.LSN > max(of, until) {
			latest, until = t, t.Filter.LSN
		}
	}
	for _, t := range read {
		if latest != nil && !reflect.DeepEqual(t.Filter, latest.Filter) {
			return table.QualifiedName(latest.Shape()), until
		}
	}
	return "", 0
}

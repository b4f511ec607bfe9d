package shadow

import (
	"reflect"

	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// noteCopy keeps state.copied up to date.
func (d *state) noteCopy(t *table.Table) {
	if t.Filter != nil {
		d.copied.Store(max(d.copied.Load(), uint64(t.Filter.LSN)))
	}
}

// Copied is a position that no table's copy is ahead of.
func (d reader) Copied() history.LSN { return history.LSN(d.copied.Load()) }

// Ahead looks among tables and their parts for the one whose copy may have the latest commits after a position of the stream,
// and says up to which. The name is empty if there is none, or all of them were copied in one snapshot.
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

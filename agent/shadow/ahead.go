package shadow

import (
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// noteCopy keeps state.copied up to date.
func (d *state) noteCopy(t *table.Table) {
	if t.Filter != nil {
		d.copied.Store(max(d.copied.Load(), uint64(t.Filter.LSN)))
	}
}

// Ahead looks among tables and their parts for the one whose copy may have the latest commits after a position of the stream,
// and says up to which. The name is empty if there is none, or no other table to be ahead of.
func (d reader) Ahead(oids []uint32, of history.LSN) (name string, until history.LSN) {
	if history.LSN(d.copied.Load()) <= of {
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
	for _, t := range read {
		if len(read) > 1 && t.Filter != nil && t.Filter.LSN > max(of, until) {
			name, until = table.QualifiedName(t.Shape()), t.Filter.LSN
		}
	}
	return name, until
}

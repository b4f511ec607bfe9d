package registry

import (
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/difference"
)

// Rename gives the differences and the report the names that an update has left. names maps "schema.table" and
// "schema.table.column" to the new name, or to "" for a dropped object.
func (r *Record) Rename(names map[string]string) {
	newName := func(old string) string {
		if name, changed := names[old]; changed {
			return name
		}
		return old
	}

	var kept difference.Record
	for _, d := range r.Differences {
		table := newName(d.Table)
		column := newName(d.Table + "." + d.Column)
		if column == "" || table == "" && d.Table != "" {
			continue
		}
		d.Table = table
		if d.Column != "" {
			d.Column = strings.TrimPrefix(column, table+".")
		}
		kept = append(kept, d)
	}
	r.Differences = kept

	r.Report = slices.DeleteFunc(slices.Clone(r.Report), func(row fidelity.Row) bool {
		return row.Relation != "" && newName(row.Relation) == ""
	})
	for i, row := range r.Report {
		r.Report[i].Relation = newName(row.Relation)
	}
}

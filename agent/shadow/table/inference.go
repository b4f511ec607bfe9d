package table

import (
	"slices"

	"foreshadow/agent/shadow/change"
)

// Infer completes the next definition of the table with what follows from the current one. It does not modify rel.
func (t *Table) Infer(rel *change.Relation) *change.Relation {
	r := *rel
	r.Columns = slices.Clone(rel.Columns)
	if slices.ContainsFunc(r.Columns, unnumbered) {
		for i, c := range t.identifyColumns(rel) {
			r.Columns[i].AttNum, r.Columns[i].Missing, r.Columns[i].Rewrite = c.AttNum, c.Missing, c.Rewrite
		}
	}

	// The catalog cannot tell a default that was set after ADD COLUMN from one that was computed for each row.
	// Only the latter rewrites the table.
	if t.hasSameFile(rel) {
		for i, c := range r.Columns {
			if c.AttNum > t.Trace.Width && !c.WasExcluded {
				r.Columns[i].Rewrite = false
			}
		}
	}
	return &r
}

// identifyColumns finds the columns of a streamed definition when the catalog changed before their attribute numbers
// could be read. It returns nil if they are not certain.
//
// Numbers are never reused, so columns that existed both before and later also existed in between. If their count
// matches, they are the same columns in the same order. For a dropped table, columns are matched by name and type.
func (t *Table) identifyColumns(rel *change.Relation) []change.Column {
	before, later := t.Shape().Columns, rel.Later
	looksUnchanged := slices.EqualFunc(rel.Columns, before, func(a, b change.Column) bool {
		return a.Name == b.Name && sameType(&a, &b)
	})
	if later == nil {
		if looksUnchanged {
			return before
		}
		return nil
	}

	kept := slices.DeleteFunc(slices.Clone(before), func(c change.Column) bool {
		return unnumbered(c) || origin(later, &c) < 0
	})
	if len(kept) == len(rel.Columns) {
		return kept
	}
	if !t.hasSameFile(rel) || slices.ContainsFunc(before, unnumbered) {
		return nil
	}

	width := t.Trace.Width
	for _, c := range before {
		width = max(width, c.AttNum)
	}
	if looksUnchanged && later.Trace.Width == width { // columns were only dropped, and not yet at that time
		return before
	}
	if len(kept) < len(before) || len(kept) > len(rel.Columns) {
		return nil
	}
	return withAddedColumns(kept, rel, width)
}

// withAddedColumns extends the first columns of rel with those that got the next attribute numbers after width. It
// returns nil unless the later catalog still has them under their names.
func withAddedColumns(columns []change.Column, rel *change.Relation, width int16) []change.Column {
	for _, c := range rel.Columns[len(columns):] {
		width++
		added := columnNamed(rel.Later, c.Name)
		if added == nil || added.AttNum != width || added.TypeOID != c.TypeOID || added.WasExcluded {
			return nil
		}
		columns = append(columns, *added)
	}
	return columns
}

package undo

import (
	"slices"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/shadow/table"
)

// applyExclusions omits a table with excluded values, or limits it to updates if the user has named it. The user must
// decide, because the range may also have changed the excluded columns, or given a key to a new row.
func (s *script) applyExclusions(t *source) {
	if len(s.Excluded.Of(t.Relation.OID)) == 0 || t.Changed == "" && t.Note == "" {
		return
	}

	const reason = "has values that source.exclude excludes"
	t.Unstreamed = ""

	switch {
	case !s.canUpdateCapturedColumns(t):
		t.omit(reason)
	case s.Tables == nil:
		t.omit(reason + "; name it in tables to include the updates of its other columns")
	default:
		t.UpdatesOnly = true
		s.warn(table.QualifiedName(&t.Relation), reason+"; they stay as they are, even if the range changed them", false)
	}
}

// canUpdateCapturedColumns reports whether the script can identify and update rows without any excluded value.
func (s *script) canUpdateCapturedColumns(t *source) bool {
	excluded, current := s.Excluded.Of(t.Relation.OID), s.catalog[t.Relation.OID]

	// A column that became excluded within the range appears in Missing, like a dropped one.
	if current == nil || t.Changed == "" || !t.Unique() || excluded.HasTable() || len(t.Missing) > 0 {
		return false
	}

	for _, column := range t.Relation.Columns {
		if excluded.HasColumn(column.Name) {
			return false
		}
	}

	return !slices.ContainsFunc(current.Indexes, func(index catalog.Index) bool {
		return index.Primary && slices.ContainsFunc(index.Columns, excluded.HasColumn)
	})
}

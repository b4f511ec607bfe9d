package table

import (
	"slices"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

// A copy of the whole database has today's tables with their rows as of an LSN.

// RelationsAt returns the tables that a copy of the database as of an LSN needs. It excludes newer tables, and includes
// tables that are being copied again. A table is not newer if another table had its name then, or if the LSN precedes
// all history. Reading a table whose rows are unknown then fails.
func (s Set) RelationsAt(at history.LSN) []change.Relation {
	then := map[string]bool{}
	for _, t := range s {
		if len(t.Epochs) > 0 && t.Epochs[0].In.LSN <= at {
			name := QualifiedName(t.shapeOf(t.Epochs.at(at)))
			then[name] = then[name] || t.Dropped == 0 || t.Dropped > at
		}
	}
	return s.relations(func(t *Table) bool {
		isNew := len(then) > 0 && t.Since > at && t.Expired <= at && !then[QualifiedName(t.Shape())]
		return !isNew && (t.Synced || t.Lost != nil && !t.Unlogged && reason(t.Note) == "")
	})
}

// Knows fails if the rows of a table from RelationsAt are unknown at a time, even if they are known at its LSN.
func (s Set) Knows(log Log, a history.AsOf) error {
	for _, r := range s.RelationsAt(a.LSN) {
		if _, err := s[r.OID].History(log).position(a); err != nil {
			return err
		}
	}
	return nil
}

// ChangedSince lists the tables that were altered or copied again after an LSN, and those that were dropped.
func (s Set) ChangedSince(at history.LSN) (altered, dropped []string) {
	there := func(t *Table) bool { return t.Epochs[0].In.LSN <= at }
	altered = s.Names(func(t *Table) bool {
		return there(t) && t.Dropped == 0 && t.Epochs[t.Epochs.at(at)].N != t.Epochs.Last().N
	})
	return altered, s.Names(func(t *Table) bool { return there(t) && t.Dropped > at })
}

// Lineages returns the earlier names, columns and parents of all tables.
func (s Set) Lineages() []change.Lineage {
	out := make([]change.Lineage, 0, len(s))
	for _, t := range s {
		l := change.Lineage{OID: t.OID, Shapes: slices.Clone(*t.Shapes)}
		for _, p := range t.Parts {
			if !t.Parts.Has(p.Of) {
				l.FormerParents = append(l.FormerParents, p.Of)
			}
		}
		out = append(out, l)
	}
	return out
}

package risk

import (
	"maps"
	"slices"
)

// droppedOrRenamed returns a break for each relation and column that lost its name between two snapshots. resolve
// returns nil for a relation that clients cannot know.
func droppedOrRenamed(before, after *snapshot, resolve func(relationState) *Relation) []Break {
	var breaks []Break
	for _, oid := range slices.Sorted(maps.Keys(before.relations)) {
		old := before.relations[oid]
		if old.Table != 0 || resolve(old) == nil {
			continue
		}

		current, exists := after.relations[oid]
		if current.Name != old.Name && old.Kind != kindCompositeType { // the rules already report composite types
			breaks = append(breaks, nameBreak(resolve(old), "", current.Name))
		}
		if !exists {
			continue
		}

		for _, number := range slices.Sorted(maps.Keys(old.Columns)) {
			if current.Columns[number] != old.Columns[number] {
				breaks = append(breaks, nameBreak(resolve(old), old.Columns[number], current.Columns[number]))
			}
		}
	}
	return breaks
}

// newlyRequired returns a break for each column that a statement makes mandatory for INSERT. It is certain if the
// script added the column, because no client can supply it yet.
func (r *rehearsal) newlyRequired(before *snapshot, resolve func(relationState) *Relation) []Break {
	var breaks []Break
	for _, oid := range slices.Sorted(maps.Keys(before.relations)) {
		old, current := before.relations[oid], r.now.relations[oid]
		for _, number := range current.Required {
			if slices.Contains(old.Required, number) || resolve(old) == nil {
				continue
			}
			column := current.Columns[number]
			_, existedAtStart := r.start.relations[oid].Columns[number]
			breaks = append(breaks, Break{Relation: resolve(old), Omitted: column,
				How: "closed to INSERT without a value for " + column, Certain: !existedAtStart})
		}
	}
	return breaks
}

// removeResolvedBreaks removes the break for a mandatory column if a later statement gave it a default or dropped it.
func (r *rehearsal) removeResolvedBreaks() {
	for i := range r.steps {
		r.steps[i].Breaks = slices.DeleteFunc(r.steps[i].Breaks, func(b Break) bool {
			return b.Omitted != "" && !r.now.relations[b.Relation.OID].requires(b.Omitted)
		})
	}
}

// markReplaced softens the breaks of a committed transaction whose names exist again. No client sees such a name
// missing.
func (r *rehearsal) markReplaced(group int) {
	var nameBreaks []*Break
	for i := len(r.steps) - 1; i >= 0 && r.steps[i].Group == group; i-- {
		for k := range r.steps[i].Breaks {
			if b := &r.steps[i].Breaks[k]; b.Certain && b.Relation != nil && b.Omitted == "" {
				nameBreaks = append(nameBreaks, b)
			}
		}
	}

	for _, b := range nameBreaks {
		if r.isReplaced(b, nameBreaks) {
			b.How, b.Certain = "replaced by another of the same name", false
		}
	}
}

// isReplaced reports whether another object has taken a name: a renamed column, a view that was created again, or a
// table that follows a renamed one. A dropped table has lost its rows, so nothing replaces it.
func (r *rehearsal) isReplaced(b *Break, nameBreaks []*Break) bool {
	if b.Column != "" {
		return slices.ContainsFunc(nameBreaks, func(other *Break) bool {
			return other.Certain && other.Relation.OID == b.Relation.OID && other.newName == b.Column
		})
	}

	wasView := b.Relation.Kind.isView()
	for _, current := range r.now.relations {
		if current.Name == b.Relation.Name && current.OID != b.Relation.OID && current.Kind.isView() == wasView {
			return wasView || b.newName != ""
		}
	}
	return false
}

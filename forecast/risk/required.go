package risk

import (
	"maps"
	"slices"
)

// newlyRequired returns the columns that a statement makes mandatory for INSERT. Clients cannot know about those that the
// script adds.
func (r *rehearsal) newlyRequired(was *snapshot, of func(shape) *Relation) (out []Break) {
	for _, oid := range slices.Sorted(maps.Keys(was.relations)) {
		s := r.now.relations[oid]
		for _, number := range s.Required {
			if slices.Contains(was.relations[oid].Required, number) || of(was.relations[oid]) == nil {
				continue
			}
			_, old := r.start.relations[oid].Columns[number]
			out = append(out, Break{Relation: of(was.relations[oid]), Omitted: s.Columns[number],
				How: "closed to INSERT without a value for " + s.Columns[number], Certain: !old})
		}
	}
	return out
}

// settle removes the break for a mandatory column if a later statement gave it a default or dropped it.
func (r *rehearsal) settle() {
	for i := range r.steps {
		r.steps[i].Breaks = slices.DeleteFunc(r.steps[i].Breaks, func(b Break) bool {
			return b.Omitted != "" && !slices.Contains(r.now.relations[b.Relation.OID].required(), b.Omitted)
		})
	}
}

// required returns the names of the NOT NULL columns that an INSERT must supply.
func (s shape) required() (out []string) {
	for _, number := range s.Required {
		out = append(out, s.Columns[number])
	}
	return out
}

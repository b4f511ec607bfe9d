package table

import "foreshadow/sql/history"

// RewrittenSince lists the tables that were copied after an LSN. It omits those that were copied again for a change of
// columns that left the primary's file in place.
func (s Set) RewrittenSince(at history.LSN) []string {
	return s.Names(func(t *Table) bool {
		if t.Dropped != 0 {
			return false
		}
		then := t.shapeOf(t.Epochs.indexAt(at))
		sameFile := then.Trace != nil && t.Trace != nil && then.Trace.File == t.Trace.File
		onlyAltered := sameFile && !SameShape(then, t.Shape())
		copiedAgain := len(t.Gaps) > 0 && t.Gaps[len(t.Gaps)-1].To.LSN > at
		return t.Epochs[0].In.LSN > at || copiedAgain && !onlyAltered
	})
}

package seed

import (
	"cmp"
	"slices"
)

func (sh *shape) parentsFirst() []*table {
	var out []*table
	done, waiting := map[*table]bool{}, slices.Clone(sh.tables)
	for len(waiting) > 0 {
		before := len(out)
		for _, t := range waiting {
			if t.awaited(done, false) == nil {
				out, done[t] = append(out, t), true
			}
		}
		if len(out) == before {
			t := breakCycle(waiting[0], done)
			out, done[t] = append(out, t), true
		}
		waiting = slices.DeleteFunc(waiting, func(t *table) bool { return done[t] })
	}
	return out
}

// awaited returns a parent that is not done, or nil. If required is set, nullable references are ignored.
func (t *table) awaited(done map[*table]bool, required bool) *table {
	for _, f := range t.fks {
		if f.parent != t && !done[f.parent] && (!required || t.column(f.columns[0]).notNull) {
			return f.parent
		}
	}
	return nil
}

// breakCycle follows a waiting table's references to a cycle and returns the table to process first. It prefers a table
// whose pending references are nullable, and then the smallest, because parents usually have fewer rows than children.
func breakCycle(t *table, done map[*table]bool) *table {
	var path []*table
	for ; !slices.Contains(path, t); t = t.awaited(done, false) {
		path = append(path, t)
	}
	cycle := path[slices.Index(path, t):]
	if optional := filter(cycle, func(t *table) bool { return t.awaited(done, true) == nil }); len(optional) > 0 {
		cycle = optional
	}
	return slices.MinFunc(cycle, func(x, y *table) int { return cmp.Compare(max(x.total, x.source), max(y.total, y.source)) })
}

package dataset

import (
	"cmp"
	"slices"
)

func (sh *Schema) ParentsFirst() []*Table {
	var out []*Table
	done := map[*Table]bool{}
	waiting := slices.Clone(sh.Tables)
	for len(waiting) > 0 {
		before := len(out)
		for _, t := range waiting {
			if t.awaited(done, false) == nil {
				out = append(out, t)
				done[t] = true
			}
		}
		if len(out) == before {
			t := breakCycle(waiting[0], done)
			out = append(out, t)
			done[t] = true
		}
		waiting = slices.DeleteFunc(waiting, func(t *Table) bool { return done[t] })
	}
	return out
}

// awaited returns a parent that is not done, or nil. A pointer to one of the row's children does not count. If required is
// set, nullable references are ignored.
func (t *Table) awaited(done map[*Table]bool, required bool) *Table {
	for _, f := range t.ForeignKeys {
		if f.Parent != t && !done[f.Parent] && !t.PointsToChild(f) && (!required || t.Column(f.Columns[0]).NotNull) {
			return f.Parent
		}
	}
	return nil
}

// breakCycle follows a waiting table's references to a cycle and returns the table to process first. It prefers a table
// whose pending references are nullable, and then the smallest, because parents usually have fewer rows than children.
func breakCycle(t *Table, done map[*Table]bool) *Table {
	var path []*Table
	for ; !slices.Contains(path, t); t = t.awaited(done, false) {
		path = append(path, t)
	}
	cycle := path[slices.Index(path, t):]
	if optional := Filter(cycle, func(t *Table) bool { return t.awaited(done, true) == nil }); len(optional) > 0 {
		cycle = optional
	}
	return slices.MinFunc(cycle, func(x, y *Table) int {
		return cmp.Compare(max(x.TotalRows, x.SourceRows), max(y.TotalRows, y.SourceRows))
	})
}

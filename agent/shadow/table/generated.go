package table

import (
	"slices"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

// Generated is a generated column, and since when it surely is computed as it is; the zero value is always.
type Generated struct {
	change.Generated
	Since Mark
}

// unknown stands for an expression that has been seen on another server only.
const unknown = 0

// Transfer prepares for the first look at another server, which has the same expressions in another form: they are taken
// for unchanged.
func (t *Table) Transfer() {
	t.Generated = slices.Clone(t.Generated)
	for i := range t.Generated {
		t.Generated[i].Expression, t.Changed = unknown, true
	}
}

// Compute notes the generated columns that the catalog showed at a time, and says whether that is news.
func (t *Table) Compute(all []change.Generated, at Mark) bool {
	var noted []Generated
	for _, c := range all {
		g := Generated{c, at}
		i := slices.IndexFunc(t.Generated, func(o Generated) bool { return o.AttNum == c.AttNum })
		if i < 0 {
			g.Since = t.had(c.AttNum, at)
		} else if was := t.Generated[i].Expression; was == c.Expression || was == unknown {
			g.Since = t.Generated[i].Since
		}
		noted = append(noted, g)
	}
	if slices.Equal(noted, t.Generated) {
		return false
	}
	t.Generated, t.Changed = noted, true
	return true
}

// had gives since when a table surely has had a column that was not noted before: since the first of its epochs whose
// shape had as many columns, or else since at.
func (t *Table) had(number int16, at Mark) Mark {
	for i, e := range t.Epochs {
		if trace := t.shapeOf(i).Trace; trace == nil || trace.Width < number {
			continue
		}
		if i == 0 {
			return Mark{}
		}
		return e.In
	}
	return at
}

// generated is what those who read a table must know of its generated columns.
func (t *Table) generated() (all []history.Generated) {
	for _, g := range t.Generated {
		all = append(all, history.Generated{Name: g.Name, AttNum: g.AttNum,
			Since: history.AsOf{LSN: g.Since.LSN, Time: g.Since.Time}})
	}
	return all
}

package table

import (
	"slices"

	"foreshadow/agent/shadow/change"
)

// Generated is a generated column. Its expression is known to be unchanged from Since on; zero means always.
type Generated struct {
	change.Generated
	Since Mark
}

// unknown is the hash of an expression that was seen only on another server.
const unknown = 0

// Transfer prepares for a new server, whose expression hashes differ. The expressions are assumed to be unchanged.
func (t *Table) Transfer() {
	t.Generated = slices.Clone(t.Generated)
	for i := range t.Generated {
		t.Generated[i].Expression, t.Changed = unknown, true
	}
}

// Compute records the generated columns that the catalog showed at a time, and reports whether they changed.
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

// had returns since when a table is known to have had a column: its first epoch with that many columns, or else at.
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

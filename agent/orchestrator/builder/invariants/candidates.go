package invariants

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/types"
)

// rowRules returns the candidates within a row: the forms of its keys, the order of its times, and its flags.
func rowRules(sh *dataset.Schema, t *dataset.Table) *group {
	g := &group{table: t}
	for _, c := range t.Columns {
		if c.Form.Pattern != "" {
			g.rules = append(g.rules, &rule{column: c, text: "has one form",
				holds: c.Form.Matches(fmt.Sprintf(`nullif(t.%s::text COLLATE "C", '')`, c))})
		}
		if c.Form.Clock != nil && t.HasCreationTime() && c != t.Time {
			g.rules = append(g.rules, &rule{column: c, text: "contains the time " + t.Time.Name,
				holds: fmt.Sprintf("abs(date_part('epoch', %s) - date_part('epoch', %s)) <= 86400", c.At("t"), t.Time.At("t"))})
		}
	}

	times := dataset.Filter(t.Columns, (*dataset.Column).HoldsTime)
	for _, later := range times {
		for _, earlier := range times {
			isCreation := later == t.Time && !later.LastModified
			if earlier == later || earlier.LastModified || isCreation && earlier.Aged { // a time that changes can pass others
				continue
			}
			r := timeOrder(earlier, "t", later)
			r.text = "is at or after " + earlier.Name
			if isCreation || !mayRepair(sh, t, later) {
				r.repair = ""
			}
			g.rules = append(g.rules, r)
		}
		g.rules = append(g.rules, flagRules(sh, t, later)...)
	}
	return g
}

// flagRules returns the candidates that a boolean tells whether a time is set, if aging sets that time.
func flagRules(sh *dataset.Schema, t *dataset.Table, event *dataset.Column) (rules []*rule) {
	if !event.Aged || event.NotNull {
		return nil
	}

	for _, flag := range dataset.Filter(t.Columns, func(c *dataset.Column) bool { return c.Is(types.Bool) && c != t.State }) {
		for _, value := range []string{event.Trait("t"), "NOT " + event.Trait("t")} {
			r := &rule{column: flag, text: "tells whether " + event.Name + " is set", holds: fmt.Sprintf("t.%s = (%s)", flag, value),
				varies: "t." + flag.Ident(), isAged: true, repairsAll: true}
			if mayRepair(sh, t, flag) {
				r.repair = value
			}
			rules = append(rules, r)
		}
	}
	return rules
}

// timeOrder returns the rule that a time of the row t does not precede one of another row, or of the same.
func timeOrder(earlier *dataset.Column, row string, later *dataset.Column) *rule {
	return &rule{column: later, holds: later.At("t") + " >= " + earlier.At(row), isAged: earlier.Aged || later.Aged,
		repair: later.FromTimestamp(earlier.At(row)), repairsAll: later.Aged}
}

// referenceRules returns the candidates between a row and the row that it refers to.
func referenceRules(sh *dataset.Schema, t *dataset.Table, f *dataset.ForeignKey) *group {
	parent := f.Parent
	g := newJoinedGroup(t, parent, f.On("p", "t"))
	if f.Period {
		return g
	}

	exists := "p." + f.KeyIdent() + " IS NOT NULL"
	reference := t.Column(f.Columns[0])
	if f.Inferred {
		g.rules = append(g.rules, &rule{column: reference, text: "refers to an existing row of " + parent.Label(),
			holds: fmt.Sprintf("CASE WHEN t.%s::text NOT IN ('0', '')%s THEN %s END", reference, f.Tagged("t"), exists)})
	}

	for _, c := range t.Columns {
		for _, other := range parent.Columns {
			if slices.Contains(f.Columns, c.Name) || !mayBeCopy(t, c, parent, other) {
				continue
			}
			r := &rule{column: c, varies: "t." + c.Ident(), isAged: c.Aged || other.Aged, repairsAll: c.Aged || other.Aged,
				text: fmt.Sprintf("equals %s of the row of %s in %s", other.Name, parent.Label(), reference.Name),
				holds: fmt.Sprintf("CASE WHEN %s THEN %s IS NOT DISTINCT FROM %s END", exists, c.Comparable("t."+c.Ident()),
					other.Comparable("p."+other.Ident()))}
			if mayRepair(sh, t, c) || mayRedirect(sh, t, c) || mayRename(sh, t, c) {
				r.repair = assignable(c, "p."+other.Ident()+"::text")
			}
			own := t.Reference(c.Name)
			if own == nil {
				r.repairsIf = revealsNothing(t, parent, other)
			}
			last := parent.Reference(other.Name)
			if own != nil && last != nil && own.IsPlain() && last.IsPlain() {
				r.choices = choicesOnPath(sh, t, dataset.Path{Via: f, Last: last}, "t."+c.Ident())
			}
			g.rules = append(g.rules, r)
		}
	}

	if t.HasCreationTime() && parent.HasCreationTime() {
		r := timeOrder(parent.Time, "p", t.Time)
		r.text = fmt.Sprintf("is at or after the creation of the row of %s in %s", parent.Label(), reference.Name)
		if !mayRepair(sh, t, t.Time) {
			r.repair = ""
		}
		g.rules = append(g.rules, r)
	}
	return g
}

// meetingRule returns the candidate that two parents of a row belong to the same row of a third table. The repair first changes the
// reference to the smaller parent table, because the larger one usually owns the row.
func meetingRule(sh *dataset.Schema, t *dataset.Table, m dataset.Meeting) *group {
	if m.Second.Via.Parent.Rows > m.First.Via.Parent.Rows {
		m = dataset.Meeting{First: m.Second, Second: m.First}
	}
	f := m.Second.Via
	r := &rule{column: t.Column(f.Columns[0]), holds: m.First.Key("q") + " = " + m.Second.Key("p"), varies: m.First.Key("q"),
		text: fmt.Sprintf("leads to the same row of %s as %s", m.Table().Label(), m.First.Via.Columns[0])}
	r.choices = append(choicesOnPath(sh, t, m.Second, m.First.Key("q")), choicesOnPath(sh, t, m.First, m.Second.Key("p"))...)
	return &group{table: t, related: []*dataset.Table{f.Parent, m.First.Via.Parent},
		joins: m.First.Join("q") + m.Second.Join("p"), rules: []*rule{r}}
}

// mayBeCopy reports whether the types and names suggest that the column c repeats a column of another table.
func mayBeCopy(t *dataset.Table, c *dataset.Column, parent *dataset.Table, other *dataset.Column) bool {
	hasSameType := c.Base == other.Base || c.IsInteger() && other.IsInteger() || c.IsText() && other.IsText()
	if !hasSameType || c.Excluded || other.Excluded {
		return false
	}

	own := t.Reference(c.Name)
	if theirs := parent.Reference(other.Name); theirs != nil {
		isKeyOfRow := theirs.Parent == t && theirs.Referenced(other.Name) == c
		return isKeyOfRow || own != nil && own.Parent == theirs.Parent
	}

	if own != nil || c == t.PrimaryKey() || c.LastModified && c.Name == other.Name {
		return false
	}
	name := strings.ToLower(c.Name)
	otherName := strings.ToLower(other.Name)
	return strings.HasSuffix(name, otherName) || strings.HasSuffix(otherName, name)
}

package invariants

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/quote"
)

// rowRules returns the candidates within a row: the forms of its keys, and the order of its times.
func rowRules(t *dataset.Table, secured bool) *group {
	g := &group{table: t}
	for _, c := range t.Columns {
		if c.Form.Pattern != "" {
			g.rules = append(g.rules, &rule{column: c, text: "has one form",
				holds: fmt.Sprintf(`nullif(t.%s::text COLLATE "C", '') ~ %s`, c, quote.Literal(c.Form.Pattern))})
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
			if isCreation || !mayRepair(t, later, secured) {
				r.repair = ""
			}
			g.rules = append(g.rules, r)
		}
	}
	return g
}

// timeOrder returns the rule that a time of the row t does not precede one of another row, or of the same.
func timeOrder(earlier *dataset.Column, row string, later *dataset.Column) *rule {
	return &rule{column: later, holds: later.At("t") + " >= " + earlier.At(row), isAged: earlier.Aged || later.Aged,
		repair: later.FromTimestamp(earlier.At(row)), repairsAll: later.Aged}
}

// mayRepair reports whether a column can take another value without affecting a key or a row's visibility.
func mayRepair(t *dataset.Table, c *dataset.Column, secured bool) bool {
	mayControlVisibility := c.Pinned || !c.LastModified && (secured || c.InView)
	isInKey := c == t.Time && slices.ContainsFunc(t.Columns, func(key *dataset.Column) bool { return key.Form.Clock != nil })
	return t.Updatable(c) && !c.Excluded && !isInKey && !mayControlVisibility
}

// referenceRules returns the candidates between a row and the row that it refers to.
func referenceRules(sh *dataset.Schema, t *dataset.Table, f *dataset.ForeignKey) *group {
	secured := sh.Secured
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
			if mayRepair(t, c, secured) || mayRedirect(t, c, secured) || mayRename(sh, t, c) {
				r.repair = fmt.Sprintf("p.%s::text::%s", other, c.TypeName)
			}
			own := t.Reference(c.Name)
			last := parent.Reference(other.Name)
			if own != nil && last != nil && own.IsPlain() && last.IsPlain() {
				r.choices = choicesOnPath(t, dataset.Path{Via: f, Last: last}, "t."+c.Ident(), secured)
			}
			g.rules = append(g.rules, r)
		}
	}

	if t.HasCreationTime() && parent.HasCreationTime() {
		r := timeOrder(parent.Time, "p", t.Time)
		r.text = fmt.Sprintf("is at or after the creation of the row of %s in %s", parent.Label(), reference.Name)
		if !mayRepair(t, t.Time, secured) {
			r.repair = ""
		}
		g.rules = append(g.rules, r)
	}
	return g
}

// meetingRule returns the candidate that two parents of a row belong to the same row of a third table. The repair first changes the
// reference to the smaller parent table, because the larger one usually owns the row.
func meetingRule(t *dataset.Table, m dataset.Meeting, secured bool) *group {
	if m.Second.Via.Parent.Rows > m.First.Via.Parent.Rows {
		m = dataset.Meeting{First: m.Second, Second: m.First}
	}
	f := m.Second.Via
	r := &rule{column: t.Column(f.Columns[0]), holds: m.First.Key("q") + " = " + m.Second.Key("p"), varies: m.First.Key("q"),
		text: fmt.Sprintf("leads to the same row of %s as %s", m.Table().Label(), m.First.Via.Columns[0])}
	r.choices = append(choicesOnPath(t, m.Second, m.First.Key("q"), secured), choicesOnPath(t, m.First, m.Second.Key("p"), secured)...)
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

// mayRename reports whether a text can take another value although it is in a key, because no reference depends on it.
func mayRename(sh *dataset.Schema, t *dataset.Table, c *dataset.Column) bool {
	isFree := !c.Generated && t.Reference(c.Name) == nil && !sh.IsReferenced(t, c) && !strings.Contains(t.PartitionKey, c.Name)
	return c.IsText() && isFree && !sh.Secured && !c.InView
}

// mayRedirect reports whether a reference can take another parent without affecting a second reference, a parent's summary
// or a row's visibility.
func mayRedirect(t *dataset.Table, c *dataset.Column, secured bool) bool {
	references := dataset.Filter(t.ForeignKeys, func(f *dataset.ForeignKey) bool { return slices.Contains(f.Columns, c.Name) })
	if len(references) != 1 || !references[0].IsPlain() || c.Generated || c.InView || secured {
		return false
	}
	return !slices.ContainsFunc(references[0].Parent.Derived, func(d *dataset.Derived) bool { return d.Ref == references[0] })
}

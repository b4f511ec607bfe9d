package invariants

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// A text with fewer distinct values is a kind, and a shorter one occurs in other texts by chance.
const (
	minDistinctParts = 10
	minPartLength    = 4
)

// compositionRules returns the candidates that a text of a row is composed of others.
func compositionRules(ctx context.Context, db *dataset.Session, sh *dataset.Schema, t *dataset.Table) (*group, error) {
	texts, err := readTexts(ctx, db, t)
	if err != nil {
		return &group{table: t}, err
	}
	numbers := dataset.Filter(texts, func(x *text) bool { return x.column.IsInteger() && countDistinct(x.values) > 1 })
	texts = dataset.Filter(texts, func(x *text) bool { return !x.column.IsInteger() && isDistinctive(x.values) })

	mayWrite := func(x *text) bool {
		return x.via == nil && (mayRepair(sh, t, x.column) || mayRename(sh, t, x.column))
	}
	// Of two equal texts, the one that comes first is the original. A key has new values, which a copy should follow.
	rank := func(x *text) int {
		switch {
		case x.via != nil:
			return 0
		case !mayWrite(x):
			return 1
		case t.InKey(x.column.Name):
			return 2
		}
		return 3
	}
	slices.SortStableFunc(texts, func(x, y *text) int { return rank(x) - rank(y) })

	var found []composition
	for i, whole := range texts {
		if !mayBeComposed(t, whole) {
			continue
		}
		if c := compose(whole, findParts(whole, texts[:i], texts[i+1:]), numbers); len(c.parts) > 0 && !c.isNamedCopy(t) {
			found = append(found, c)
		}
	}

	// A part is repaired before the longer texts that contain it.
	slices.SortStableFunc(found, func(x, y composition) int { return totalLength(x.whole.values) - totalLength(y.whole.values) })
	var rules []*rule
	var used []*text
	for _, c := range found {
		rules = append(rules, c.rules(t, mayWrite(c.whole))...)
		for _, p := range c.parts {
			used = append(used, p.text)
		}
	}

	g := joinParents(t, used)
	g.rules = rules
	return g, nil
}

func mayBeComposed(t *dataset.Table, x *text) bool {
	return x.via == nil && !x.column.Generated && !x.column.IsInteger() && t.Reference(x.column.Name) == nil
}

// isDistinctive reports whether values would not occur in other texts by chance. It ignores empty ones.
func isDistinctive(values []string) bool {
	values = dataset.Filter(values, func(v string) bool { return v != "" })
	isLong := totalLength(values) >= minPartLength*len(values)
	return len(values) >= inspect.MinRows && isLong && countDistinct(values) >= minDistinctParts
}

func countDistinct(values []string) int {
	return len(slices.Compact(slices.Sorted(slices.Values(values))))
}

// part is a text as another one contains it.
type part struct {
	*text
	function  string   // lower, upper, or "" if the case stays
	converted []string // the values after that function; "" in the rows in which the whole is empty
}

func (p part) sql() string { return p.function + "(" + p.text.sql() + `) COLLATE "C"` }

// findParts returns the texts that whole contains, the longest first. Of two texts that contain each other, only the earlier
// one is a part.
func findParts(whole *text, earlier, later []*text) (parts []part) {
	for i, x := range slices.Concat(earlier, later) {
		p, ok := findPart(whole, x)
		if ok && i >= len(earlier) {
			_, isMutual := findPart(x, whole)
			ok = !isMutual
		}
		if ok {
			parts = append(parts, p)
		}
	}
	slices.SortStableFunc(parts, func(x, y part) int {
		return totalLength(y.converted) - totalLength(x.converted)
	})
	return parts
}

func totalLength(values []string) int { return len(strings.Join(values, "")) }

var conversions = map[string]func(string) string{"": strings.Clone, "lower": strings.ToLower, "upper": strings.ToUpper}

func findPart(whole, x *text) (part, bool) {
	for _, function := range []string{"", "lower", "upper"} {
		p := part{text: x, function: function}
		for row, value := range x.values {
			if whole.values[row] == "" {
				value = ""
			}
			if value = conversions[function](value); !strings.Contains(whole.values[row], value) {
				break
			}
			p.converted = append(p.converted, value)
		}
		if len(p.converted) == len(x.values) && isDistinctive(p.converted) {
			return p, true
		}
	}
	return part{}, false
}

// composition describes how a text is made of parts.
type composition struct {
	whole *text
	parts []part
	rows  [][]piece // the compared values, split at the parts
}

// piece is a stretch of a text: a constant, or else SQL for a part.
type piece struct{ constant, part string }

func (p piece) sql() string { return cmp.Or(p.part, quote.Literal(p.constant)) }

// compose takes the parts out of each value of whole. It omits a part that occurs only inside longer ones. Numbers occur in
// texts by chance, so they count only if they complete an expression.
func compose(whole *text, candidates []part, numbers []*text) composition {
	c := composition{whole: whole}
	for _, value := range whole.values {
		c.rows = append(c.rows, []piece{{constant: value}})
	}
	for _, p := range candidates {
		c = c.without(p)
	}

	completed := c
	for _, number := range numbers {
		if len(c.parts) > 0 && completed.expression() == "" {
			completed = completed.without(part{text: number, converted: number.values})
		}
	}
	if completed.expression() != "" {
		return completed
	}
	return c
}

// without splits a constant of each row at the part. It changes nothing if a row has the part in none of its constants.
func (c composition) without(p part) composition {
	rows := slices.Clone(c.rows)
	for row, value := range p.converted {
		if value == "" || c.whole.values[row] == "" {
			continue
		}
		var isFound bool
		if rows[row], isFound = cutLast(rows[row], value, p.sql()); !isFound {
			return c
		}
	}
	return composition{whole: c.whole, parts: append(slices.Clone(c.parts), p), rows: rows}
}

// cutLast replaces the last occurrence of a value in the constants with the SQL of its part.
func cutLast(pieces []piece, value, sql string) (cut []piece, isFound bool) {
	for i, x := range slices.Backward(pieces) {
		if at := strings.LastIndex(x.constant, value); at >= 0 {
			split := []piece{{constant: x.constant[:at]}, {part: sql}, {constant: x.constant[at+len(value):]}}
			return slices.Concat(pieces[:i], split, pieces[i+1:]), true
		}
	}
	return nil, false
}

// expression returns SQL that yields the text in all compared rows that have each part, or "" if they differ in form.
func (c composition) expression() string {
	complete := dataset.Filter(c.rows, func(pieces []piece) bool { return len(pieces) == 2*len(c.parts)+1 })
	if forms := slices.CompactFunc(complete, slices.Equal); len(forms) == 1 {
		return quote.Join(forms[0], " || ", piece.sql)
	}
	return ""
}

// isNamedCopy reports whether referenceRules has the same rule.
func (c composition) isNamedCopy(t *dataset.Table) bool {
	p := c.parts[0]
	return p.via != nil && p.path == nil && slices.Equal(c.whole.values, p.values) && mayBeCopy(t, c.whole.column, p.via.Parent, p.column)
}

// rules returns the rule that the text contains its parts, and the stricter one that it equals its expression. Only the latter
// has a repair.
func (c composition) rules(t *dataset.Table, mayWrite bool) []*rule {
	whole := c.whole.sql() + ` COLLATE "C"`
	isSet := whole + " <> ''" + quote.Join(c.parts, "", func(p part) string { return " AND " + p.sql() + " <> ''" })
	description := "repeats " + quote.Join(c.parts, " and ", part.describe)
	if c.whole.path != nil {
		description = "has a member that " + description
	}
	newRule := func(condition string) *rule {
		return &rule{column: c.whole.column, text: description, holds: fmt.Sprintf("CASE WHEN %s THEN %s END", isSet, condition)}
	}

	contains := newRule(quote.Join(c.parts, " AND ", func(p part) string { return fmt.Sprintf("strpos(%s, %s) > 0", whole, p.sql()) }))
	expression := c.expression()
	if expression == "" {
		return []*rule{contains}
	}

	equals := newRule(whole + " = " + expression)
	contains.stricter = equals
	isFromSnapshot := func(p part) bool { return p.via != nil && p.path != nil } // as in a revision; it repeats the row
	if mayWrite && !slices.ContainsFunc(c.parts, isFromSnapshot) {
		equals.repair = c.whole.written(expression)
		equals.repairsIf = quote.Join(c.parts, " AND ", func(p part) string { return revealsNothing(t, p.table, p.column) })
	}
	return []*rule{equals, contains}
}

package e2e_test

import (
	"fmt"
	"slices"
	"strings"
)

// scope is a join tree as seen from outside. names lists the columns that need no qualifier, in the order of *.
type scope struct {
	text  string
	names []string
}

// alone are the names that mean one column only.
func alone(names []string) (out []string) {
	for i, n := range names {
		if !slices.Contains(names[:i], n) && !slices.Contains(names[i+1:], n) {
			out = append(out, n)
		}
	}
	return out
}

// joins makes joins of tables that have columns of the same names, which may be of other types.
func (g *gen) joins(depth int) scope {
	if depth == 0 || g.chance(25) {
		names, columns := []string{"id"}, []string{pick(g, []string{"id", "id", "id::int8 AS id", "id::numeric(12,2) AS id"})}
		for _, n := range []string{"g", "i4", "p"} {
			if g.chance(40) {
				names, columns = append(names, n), append(columns, n)
			}
		}
		return scope{"(SELECT " + strings.Join(columns, ", ") + " FROM " + pick(g, []string{"tame", "tame", "wild"}) + " WHERE id < 6) AS " + g.name(), names}
	}

	l, r := g.joins(depth-1), g.joins(depth-1)
	shared := slices.DeleteFunc(alone(l.names), func(n string) bool { return !slices.Contains(alone(r.names), n) })
	word := pick(g, []string{" JOIN ", " LEFT JOIN ", " RIGHT JOIN ", " FULL JOIN "})
	if len(shared) > 0 && g.chance(70) {
		by := pick(g, shared)
		others := slices.DeleteFunc(slices.Concat(l.names, r.names), func(n string) bool { return n == by })
		return scope{"(" + l.text + word + r.text + " USING (" + by + "))", append([]string{by}, others...)}
	}

	names, condition := slices.Concat(l.names, r.names), "true"
	named := alone(names)
	left := slices.DeleteFunc(slices.Clone(named), func(n string) bool { return !slices.Contains(l.names, n) })
	right := slices.DeleteFunc(slices.Clone(named), func(n string) bool { return !slices.Contains(r.names, n) })
	if len(left) > 0 && len(right) > 0 {
		condition = pick(g, left) + " = " + pick(g, right)
	}
	return scope{"(" + l.text + word + r.text + " ON " + condition + ")", names}
}

// unnamed are expressions that PostgreSQL names itself, by which ORDER BY may call them.
var unnamed = []string{"CASE WHEN %[1]s > 2 THEN 0 ELSE %[1]s END", "CASE WHEN %[1]s > 2 THEN %[1]s END", "CASE WHEN %[1]s > 2 THEN 7 ELSE %[1]s::int8 END", "(-%[1]s)::numeric", "nullif(%[1]s, 1.0)", "coalesce(%[1]s, 9)",
	"greatest(%[1]s, 2)", "(SELECT -%[1]s)", "(SELECT CASE WHEN true THEN -%[1]s ELSE %[1]s END)", "-%[1]s", "%[1]s"}

// scopes makes a statement over joins that shows everything, or expressions without a name and ordered by one.
func (g *gen) scopes() *node {
	from := g.joins(2)
	if g.chance(40) {
		other := g.joins(1)
		from = scope{from.text + ", " + other.text, append(from.names, other.names...)}
	}
	named := alone(from.names)
	if len(named) == 0 || g.chance(40) {
		return leaf("", "SELECT * FROM "+from.text)
	}
	var items, order []string
	for i := range 1 + g.r.IntN(3) {
		items, order = append(items, fmt.Sprintf(pick(g, unnamed), pick(g, named))), append(order, fmt.Sprint(i+1))
	}
	by := pick(g, append([]string{"case", "nullif", "int8", "numeric", "coalesce", "greatest"}, slices.Repeat(named, 4)...))
	return leaf("", "SELECT "+strings.Join(items, ", ")+" FROM "+from.text+` ORDER BY "`+by+`" DESC, `+strings.Join(order, ", "))
}

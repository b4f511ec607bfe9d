package seed

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
)

// placeholder is an excluded column that may need generated values.
type placeholder struct {
	*column
	relations  []string    // OIDs of the table, or of those partitions, in which it is excluded
	unique     []string    // the terms of unique indexes that use it
	parent     *foreignKey // may be nil
	candidates []string    // SQL for its possible values, the preferred ones first
}

// placeholderRules holds what the schema requires of a table's excluded columns.
type placeholderRules struct {
	table      *table
	columns    []*column // all columns of the table
	excluded   []*placeholder
	conditions []string          // SQL that must not be false for any row
	generated  map[string]string // expressions by column
}

// setAsideExcluded removes the excluded columns, with their keys and references, from the shape. Sampling and growth
// would otherwise draw conclusions from their missing values.
func (sh *shape) setAsideExcluded(all []catalog.Table, excluded []excludedObject) {
	for _, e := range excluded {
		place := sh.loads[e.Table]
		c := place.columns[e.Column]
		if c == nil || e.Inherited {
			continue
		}

		c.excluded = true
		t := place.root
		if t.placeholders == nil {
			t.placeholders = &placeholderRules{table: t, columns: t.columns, generated: map[string]string{}}
		}
		if e.Identity {
			c.numbered = true
		} else if !c.generated {
			t.placeholders.addColumn(e)
		}
	}

	for _, c := range all {
		if t := sh.loads[c.Label()].root; t != nil && t.placeholders != nil {
			t.placeholders.addConstraints(c)
		}
	}
	sh.withExcluded = filter(sh.parentsFirst(), func(t *table) bool { return t.placeholders != nil })

	for _, t := range sh.tables {
		t.fks = filter(t.fks, func(f *foreignKey) bool { return !t.lacks(f.columns...) && !f.parent.lacks(f.refColumns...) })
	}
	for _, t := range sh.withExcluded {
		isCaptured := func(k *key) bool { return !t.lacks(k.columns...) && !t.lacks(namesIn(k.predicate)...) }
		t.keys = filter(t.keys, isCaptured)
		t.exclusions = filter(t.exclusions, isCaptured)
		t.lookups = filter(t.lookups, func(name string) bool { return !t.lacks(name) })
		t.columns = filter(t.columns, func(c *column) bool { return !t.lacks(c.name) })
	}
}

// lacks reports whether one of the columns has no values until the placeholders are written.
func (t *table) lacks(names ...string) bool {
	return slices.ContainsFunc(t.columns, func(c *column) bool {
		return c.excluded && !c.numbered && slices.Contains(names, c.name)
	})
}

func (r *placeholderRules) addColumn(e excludedObject) {
	p := find(r.excluded, func(p *placeholder) bool { return p.name == e.Column })
	if p == nil {
		p = &placeholder{column: r.table.column(e.Column), parent: r.table.reference(e.Column)}
		r.excluded = append(r.excluded, p)
	}
	p.relations = append(p.relations, fmt.Sprint(e.OID))
}

// addConstraints adds those of the table or of a partition. Of conflicting conditions, the earlier one is kept.
func (r *placeholderRules) addConstraints(t catalog.Table) {
	for _, c := range t.Columns {
		if c.Generated {
			r.generated[c.Name] = c.Expression
			r.requireComputable(c.Expression)
		}
		if c.NotNull {
			r.require(quote.Ident(c.Name) + " IS NOT NULL")
		}
	}

	for _, check := range t.Checks {
		if check.DomainColumn != "" {
			check.Expression = withValues(check.Expression, quote.Ident(check.DomainColumn)+" AS value")
		}
		r.require(check.Expression)
	}
	for _, x := range t.Indexes {
		r.addIndex(x)
	}
}

func (r *placeholderRules) addIndex(x catalog.Index) {
	isKey := x.Unique || x.Exclusion
	distinguished := false
	for i, term := range x.Terms {
		if x.KeyColumns[i] == "" {
			r.requireComputable(term)
		}
		if !isKey {
			continue
		}

		term = r.expand(term)
		for _, p := range r.usedBy(term) {
			distinguished = true
			if !slices.Contains(p.unique, term) {
				p.unique = append(p.unique, term)
			}
			// NULLs must not collide either, as they do in coalesce(token, '').
			r.require(fmt.Sprintf("%s IS NOT NULL OR (%s) IS NULL AND %t", p.ident(), term, !x.NullsEqual))
		}
	}

	if isKey && !distinguished && x.Predicate != "" { // it is unknown which rows the index covers on the primary
		r.require("(" + x.Predicate + ") IS NOT TRUE")
	}
}

func (r *placeholderRules) requireComputable(expression string) {
	r.require("num_nulls(" + expression + ") IS NOT NULL")
}

// require ignores a condition that uses no excluded column.
func (r *placeholderRules) require(condition string) {
	condition = "(" + r.expand(condition) + ") IS NOT FALSE"
	if len(r.usedBy(condition)) > 0 && !slices.Contains(r.conditions, condition) {
		r.conditions = append(r.conditions, condition)
	}
}

// expand makes an expression compute the generated columns that it uses.
func (r *placeholderRules) expand(sql string) string {
	for _, name := range namesIn(sql) {
		if expression, ok := r.generated[name]; ok {
			sql = withValues(sql, expression+" AS "+quote.Ident(name))
		}
	}
	return sql
}

// usedBy returns the excluded columns that the expressions name.
func (r *placeholderRules) usedBy(expressions ...string) []*placeholder {
	names := namesIn(expressions...)
	return filter(r.excluded, func(p *placeholder) bool { return slices.Contains(names, p.name) })
}

// conditionsOn returns the conditions that name any of the columns.
func (r *placeholderRules) conditionsOn(columns ...*placeholder) []string {
	return filter(r.conditions, func(condition string) bool {
		return slices.ContainsFunc(r.usedBy(condition), func(p *placeholder) bool { return slices.Contains(columns, p) })
	})
}

// linkedTo returns a column and all that conditions connect with it. Their values must be chosen together.
func (r *placeholderRules) linkedTo(p *placeholder) []*placeholder {
	linked := []*placeholder{p}
	for {
		wider := r.usedBy(r.conditionsOn(linked...)...)
		if len(wider) <= len(linked) {
			return linked
		}
		linked = wider
	}
}

// withValues returns an expression in which a select list overrides the row's columns of the same names.
func withValues(expression, list string) string {
	return fmt.Sprintf(`(SELECT %s FROM (SELECT %s) "fs$values")`, expression, list)
}

// namesIn returns the identifiers of SQL texts, in order.
func namesIn(texts ...string) (names []string) {
	for token := range lexer.Tokens(strings.Join(texts, " ")) {
		if token.Name() {
			names = append(names, token.Value)
		}
	}
	return names
}

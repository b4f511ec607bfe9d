package placeholder

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
)

// placeholder is an excluded column that may need generated values.
type placeholder struct {
	*dataset.Column
	relations  []string            // OIDs of the table, or of those partitions, in which it is excluded
	unique     []string            // the terms of unique indexes that use it
	parent     *dataset.ForeignKey // may be nil
	candidates []string            // SQL for its possible values, the preferred ones first
}

// tableRules holds what the schema requires of a table's excluded columns.
type tableRules struct {
	table      *dataset.Table
	columns    []*dataset.Column // all columns of the table
	excluded   []*placeholder
	conditions []string          // SQL that must not be false for any row
	generated  map[string]string // expressions by column
}

func (r *tableRules) addColumn(e dataset.ExcludedObject) {
	p := dataset.Find(r.excluded, func(p *placeholder) bool { return p.Name == e.Column })
	if p == nil {
		p = &placeholder{Column: r.table.Column(e.Column), parent: r.table.Reference(e.Column)}
		r.excluded = append(r.excluded, p)
	}
	p.relations = append(p.relations, fmt.Sprint(e.OID))
}

// addConstraints adds those of the table or of a partition. Of conflicting conditions, the earlier one is kept.
func (r *tableRules) addConstraints(t catalog.Table) {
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

func (r *tableRules) addIndex(x catalog.Index) {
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
			r.require(fmt.Sprintf("%s IS NOT NULL OR (%s) IS NULL AND %t", p, term, !x.NullsEqual))
		}
	}

	if isKey && !distinguished && x.Predicate != "" { // it is unknown which rows the index covers on the primary
		r.require("(" + x.Predicate + ") IS NOT TRUE")
	}
}

func (r *tableRules) requireComputable(expression string) {
	r.require("num_nulls(" + expression + ") IS NOT NULL")
}

// require ignores a condition that uses no excluded column.
func (r *tableRules) require(condition string) {
	condition = "(" + r.expand(condition) + ") IS NOT FALSE"
	if len(r.usedBy(condition)) > 0 && !slices.Contains(r.conditions, condition) {
		r.conditions = append(r.conditions, condition)
	}
}

// expand makes an expression compute the generated columns that it uses.
func (r *tableRules) expand(sql string) string {
	for _, name := range NamesIn(sql) {
		if expression, ok := r.generated[name]; ok {
			sql = withValues(sql, expression+" AS "+quote.Ident(name))
		}
	}
	return sql
}

// usedBy returns the excluded columns that the expressions name.
func (r *tableRules) usedBy(expressions ...string) []*placeholder {
	names := NamesIn(expressions...)
	return dataset.Filter(r.excluded, func(p *placeholder) bool { return slices.Contains(names, p.Name) })
}

// conditionsOn returns the conditions that name any of the columns.
func (r *tableRules) conditionsOn(columns ...*placeholder) []string {
	return dataset.Filter(r.conditions, func(condition string) bool {
		return slices.ContainsFunc(r.usedBy(condition), func(p *placeholder) bool { return slices.Contains(columns, p) })
	})
}

// linkedTo returns a column and all that conditions connect with it. Their values must be chosen together.
func (r *tableRules) linkedTo(p *placeholder) []*placeholder {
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

// NamesIn returns the identifiers of SQL texts, in order.
func NamesIn(texts ...string) (names []string) {
	for token := range lexer.Tokens(strings.Join(texts, " ")) {
		if token.Name() {
			names = append(names, token.Value)
		}
	}
	return names
}

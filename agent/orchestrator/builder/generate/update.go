package generate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/quote"
)

func (t *table) updated() bool { return len(t.Derived) > 0 || len(t.updates) > 0 || len(t.aged) > 0 }

// recordAgedColumns tells later steps which values of the existing rows will change.
func (t *table) recordAgedColumns() {
	for _, c := range t.Columns {
		isDerived := slices.ContainsFunc(t.Derived, func(d *dataset.Derived) bool { return d.Column == c })
		c.Aged = isDerived || t.aged[c] != "" || t.updates[c] != ""
	}
}

// update gives a table's rows their values at the horizon. If that violates a constraint, it retries without the new
// states, because the schema may tie them to other columns.
func (g *Generator) update(ctx context.Context, t *table) error {
	timesChange := func(d *dataset.Derived) bool { return d.Via != nil || g.schema.plans[d.Child].updated() }
	apply := func(aged map[*dataset.Column]string, consequence string) (bool, error) {
		values := maps.Clone(t.updates)
		maps.Copy(values, aged)
		joins := t.recompute(values, timesChange) + t.ageJoin
		return g.db.Update(ctx, t.Table, values, joins, consequence)
	}

	if len(t.aged) > 0 {
		if done, err := apply(t.aged, "pending rows keep their state"); done || err != nil {
			return err
		}
	}
	done, err := apply(nil, "derived columns and times of the last change are not updated")
	if !done && len(t.Derived) > 0 {
		g.db.Report.BreakRule(t.Label(), t.Derived[0].Column.Name, "no longer summarizes "+t.Derived[0].Child.Label())
	}
	return err
}

// recompute adds the expressions for the derived columns to values, and returns the joins that they need. A row is
// recomputed only if it is new or its children changed, so rows that are inconsistent today stay unchanged. A time
// that its children bound is an exception, if timesChange reports that existing rows may have other times now.
func (t *table) recompute(values map[*dataset.Column]string, timesChange func(*dataset.Derived) bool) string {
	var joins strings.Builder
	latest := map[*dataset.Column][]string{}
	for i, d := range t.Derived {
		first := slices.IndexFunc(t.Derived, func(other *dataset.Derived) bool { return sharesRows(d, other) })
		alias := fmt.Sprintf("a%d", first)
		if first == i {
			joins.WriteString(t.aggregate(d, alias, timesChange))
		}
		affected := fmt.Sprintf(`%s OR %s."fs$new"`, t.IsNew("t"), alias)
		if hasLostRows(d.Child) {
			affected = "true"
		}

		c := d.Column
		value := fmt.Sprintf(`%s."fs$%d"`, alias, i)
		own := "t." + d.Column.Ident()
		if c.IsQuantity() {
			if d.Partial {
				value += ", " + own
			}
			values[c] = fmt.Sprintf("CASE WHEN %s THEN coalesce(%s, CASE WHEN %s IS NOT NULL THEN 0 END) ELSE %s END",
				affected, value, own, own)
			continue
		}

		value = c.FromTimestamp(value)
		if d.Bound {
			latest[c] = append(latest[c], value)
			continue
		}
		if c.NotNull || d.Partial { // a row without children
			value = fmt.Sprintf("coalesce(%s, %s)", value, dataset.ValueOf(values, c))
		}
		latest[c] = append(latest[c], fmt.Sprintf("CASE WHEN %s THEN %s ELSE %s END", affected, value,
			dataset.ValueOf(values, c)))
	}

	for _, d := range t.Derived {
		if times := latest[d.Column]; times != nil {
			if !t.IsAggregate(d.Column) {
				times = append(times, dataset.ValueOf(values, d.Column))
			}
			values[d.Column] = "greatest(" + strings.Join(times, ", ") + ")"
			delete(latest, d.Column)
		}
	}
	return joins.String()
}

// hasLostRows reports whether a table no longer has all of today's rows.
func hasLostRows(t *dataset.Table) bool { return (t.Shrunk && !t.Sampled) || t.Moved }

// sharesRows reports whether two derived columns are aggregates over the same rows.
func sharesRows(d, other *dataset.Derived) bool { return d.Ref == other.Ref && d.Via == other.Via }

// aggregate returns a join of the rows t with all summaries over the same rows as d. It leaves out the parents
// without new children, unless existing children can change a summary.
func (t *table) aggregate(d *dataset.Derived, alias string, timesChange func(*dataset.Derived) bool) string {
	reference := dataset.ColumnList("c", d.Ref.Columns)
	affected := fmt.Sprintf("(%s) IN (SELECT %s FROM %s c WHERE %s)", reference, reference, d.Child, d.Child.IsNew("c"))

	var sums []string
	for i, other := range t.Derived {
		if sharesRows(d, other) {
			sums = append(sums, fmt.Sprintf(`%s AS "fs$%d"`, other.SQL, i))
			if hasLostRows(d.Child) || (other.Bound && timesChange(d)) {
				affected = "true"
			}
		}
	}
	return quote.Fill(` LEFT JOIN (SELECT {reference}, bool_or({is_new}) AS "fs$new", {aggregates} FROM {children}
		WHERE {affected}{and_tagged} GROUP BY {reference}) {alias} ON {refers}`, quote.Fields{
		"reference":  reference,
		"affected":   affected,
		"is_new":     d.Child.IsNew("c"),
		"aggregates": strings.Join(sums, ", "),
		"children":   d.From(d.Child),
		"and_tagged": d.Ref.Tagged("c"),
		"alias":      alias,
		"refers":     d.Ref.Untagged().On("t", alias),
	})
}

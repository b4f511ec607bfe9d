package seed

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
)

func (t *table) updated() bool { return len(t.derived) > 0 || len(t.updates) > 0 || len(t.aged) > 0 }

// update gives a table's rows their values at the horizon. If that violates a constraint, it retries without the new
// states, because the schema may tie them to other columns.
func (g *grower) update(ctx context.Context, t *table) error {
	values := maps.Clone(t.updates)
	joins := t.recompute(values) + t.ageJoin + inPlace
	if len(t.aged) > 0 {
		all := maps.Clone(t.aged)
		maps.Copy(all, values)
		if done, err := g.rewrite(ctx, t, all, joins, "pending rows keep their state"); done || err != nil {
			return err
		}
	}
	_, err := g.rewrite(ctx, t, values, joins, "derived columns and times of the last change are not updated")
	return err
}

// recompute adds the expressions for the derived columns to values, and returns the joins that they need. A row is
// recomputed only if it is new or its children changed, so rows that are inconsistent today stay unchanged.
func (t *table) recompute(values map[*column]string) string {
	var joins strings.Builder
	latest := map[*column][]string{}
	for i, d := range t.derived {
		first := slices.IndexFunc(t.derived, d.sharesRows)
		alias := fmt.Sprintf("a%d", first)
		if first == i {
			joins.WriteString(t.aggregate(d, alias))
		}
		affected := fmt.Sprintf(`%s OR %s."fs$new"`, t.isNew("t"), alias)
		if d.child.shrunk && !d.child.sampled || d.child.moved {
			affected = "true"
		}

		c, value, own := d.column, fmt.Sprintf(`%s."fs$%d"`, alias, i), "t."+d.column.ident()
		if c.measure() {
			if d.partial {
				value += ", " + own
			}
			values[c] = fmt.Sprintf("CASE WHEN %s THEN coalesce(%s, CASE WHEN %s IS NOT NULL THEN 0 END) ELSE %[3]s END",
				affected, value, own)
			continue
		}

		if value = c.fromTimestamp(value); d.bound {
			latest[c] = append(latest[c], value)
			continue
		}
		if c.notNull || d.partial { // a row without children
			value = fmt.Sprintf("coalesce(%s, %s)", value, valueOf(values, c))
		}
		latest[c] = append(latest[c], fmt.Sprintf("CASE WHEN %s THEN %s ELSE %s END", affected, value, valueOf(values, c)))
	}

	for _, d := range t.derived {
		if times := latest[d.column]; times != nil {
			if !t.determined(d.column) {
				times = append(times, valueOf(values, d.column))
			}
			values[d.column] = "greatest(" + strings.Join(times, ", ") + ")"
			delete(latest, d.column)
		}
	}
	return joins.String()
}

// determined reports whether a column exactly equals an aggregate of other rows.
func (t *table) determined(c *column) bool {
	return slices.ContainsFunc(t.derived, func(d *derived) bool { return d.column == c && !d.bound })
}

func valueOf(values map[*column]string, c *column) string { return cmp.Or(values[c], "t."+c.ident()) }

// sharesRows reports whether two derived columns are aggregates over the same rows.
func (d *derived) sharesRows(other *derived) bool { return d.ref == other.ref && d.via == other.via }

// aggregate returns a join of the rows t with all summaries over the same rows as d.
func (t *table) aggregate(d *derived, alias string) string {
	var sums []string
	for i, other := range t.derived {
		if d.sharesRows(other) {
			sums = append(sums, fmt.Sprintf(`%s AS "fs$%d"`, other.sql, i))
		}
	}
	return fmt.Sprintf(` LEFT JOIN (SELECT %s, bool_or(%s) AS "fs$new", %s FROM %s WHERE true%s GROUP BY %[1]s) %[6]s ON %[7]s`,
		columnList("c", d.ref.columns), d.child.isNew("c"), strings.Join(sums, ", "), d.from(d.child),
		d.ref.tagged("c"), alias, d.ref.untagged().on("t", alias))
}

// inPlace preserves the physical order of the rows t.
const inPlace = " ORDER BY t.tableoid, t.ctid"

// rewrite recreates a table's rows t with new values in some columns. clauses holds the joins and the order. An UPDATE
// would reorder the rows and leave dead rows, whose number must match the primary's instead. If a new value violates a
// constraint, rewrite changes nothing, reports the consequence and returns false.
func (g *grower) rewrite(ctx context.Context, t *table, values map[*column]string, clauses, consequence string) (bool, error) {
	err := g.stageRewrite(ctx, t, values, clauses)
	if causedByRow(err) {
		g.report.note(t, CheckRule, "%s: %s", consequence, restore.Reason(serverError(err)))
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, g.finishRewrite(ctx, t)
}

func (g *grower) stageRewrite(ctx context.Context, t *table, values map[*column]string, clauses string) error {
	list := quote.List(t.stored(), (*column).ident)
	expressions := quote.List(t.stored(), func(c *column) string { return "(" + valueOf(values, c) + ")::" + c.typeName })
	return g.db.execf(ctx, `CREATE UNLOGGED TABLE foreshadow_seed.rewritten
			(LIKE %s INCLUDING CONSTRAINTS INCLUDING GENERATED INCLUDING COMPRESSION, "fs$new" boolean);
		INSERT INTO foreshadow_seed.rewritten (%s, "fs$new") SELECT %s, %s FROM %s t%s`,
		t.ident(), list, expressions, t.isNew("t"), t.from(), clauses)
}

func (g *grower) finishRewrite(ctx context.Context, t *table) (err error) {
	insert := fmt.Sprintf(`INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %[2]s FROM foreshadow_seed.rewritten WHERE`,
		t.ident(), quote.List(t.stored(), (*column).ident))
	// The first TRUNCATE frees the old file immediately. The second lets the INSERT skip WAL.
	for _, sql := range []string{"TRUNCATE " + t.from(), fmt.Sprintf(`TRUNCATE %s; %s NOT "fs$new"`, t.from(), insert)} {
		if err := g.db.exec(ctx, sql); err != nil {
			return err
		}
	}
	if t.firstXID, err = g.db.nextXID(ctx); err != nil {
		return err
	}
	return g.db.exec(ctx, insert+` "fs$new"; DROP TABLE foreshadow_seed.rewritten`)
}

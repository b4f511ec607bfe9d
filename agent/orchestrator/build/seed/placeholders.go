package seed

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/quote"
)

// placeholderTable has a row for each row of the table being filled, with its number "fs$n" and the columns that the
// conditions need.
const placeholderTable = "foreshadow_seed.placeholders"

// fillExcluded gives excluded columns values that satisfy their constraints. It follows growth, so that new rows need no
// special treatment. validate reports the constraints that remain violated.
func (g *grower) fillExcluded(ctx context.Context) error {
	for _, t := range g.shape.withExcluded {
		g.progress.step("grow", t.label())
		t.columns = t.placeholders.columns
		if err := g.fillTable(ctx, t); err != nil {
			return fmt.Errorf("fill the excluded columns of %s: %w", t.label(), err)
		}
	}
	return nil
}

func (g *grower) fillTable(ctx context.Context, t *table) error {
	f := filler{placeholderRules: t.placeholders, db: g.db}
	constrained := filter(f.excluded, func(p *placeholder) bool { return p.parent != nil || len(f.conditionsOn(p)) > 0 })
	if len(constrained) == 0 {
		return nil
	}
	if err := f.numberRows(ctx); err != nil || f.rows == 0 {
		return err
	}
	for _, p := range constrained {
		if err := f.prepareColumn(ctx, p); err != nil {
			return err
		}
	}

	values := map[*column]string{}
	for _, p := range constrained {
		values[p.column] = fmt.Sprintf("CASE WHEN t.tableoid IN (%s) THEN w.%s ELSE t.%[2]s END",
			strings.Join(p.relations, ", "), p.ident())
		linked := f.linkedTo(p)
		if linked[0] != p {
			continue
		}
		search := placeholderSearch{db: g.db, rules: f.placeholderRules, columns: linked, rows: f.rows}
		if err := search.satisfy(ctx, f.conditionsOn(linked...)); err != nil {
			return err
		}
	}

	join := " JOIN " + placeholderTable + ` w ON w."fs$table" = t.tableoid AND w."fs$row" = t.ctid`
	_, err := g.rewrite(ctx, t, values, join+inPlace, "excluded columns have no placeholders")
	return err
}

// filler prepares placeholderTable and the candidates for one table.
type filler struct {
	*placeholderRules
	db   *session
	rows int64
}

func (f *filler) numberRows(ctx context.Context) error {
	names := namesIn(f.conditions...)
	for _, p := range f.excluded {
		if p.parent != nil {
			names = append(names, p.parent.columns...)
		}
	}
	needed := filter(f.columns, func(c *column) bool { return slices.Contains(names, c.name) })

	err := f.db.execf(ctx, `DROP TABLE IF EXISTS %[1]s; CREATE UNLOGGED TABLE %[1]s AS
		SELECT tableoid AS "fs$table", ctid AS "fs$row", row_number() OVER (ORDER BY tableoid, ctid) AS "fs$n", %s FROM %s`,
		placeholderTable, quote.List(needed, (*column).ident), f.table.from())
	if err != nil {
		return err
	}
	return f.db.scan(ctx, &f.rows, "SELECT count(*) FROM %s", placeholderTable)
}

// prepareColumn lists the candidates that fit a column's type, and removes a default that its keys could reject.
func (f *filler) prepareColumn(ctx context.Context, p *placeholder) error {
	p.candidates = []string{p.ident(), "NULL::" + p.typeName}
	if p.parent != nil {
		value, err := f.parentKey(ctx, p)
		if err != nil {
			return err
		}
		p.candidates = append(p.candidates, value)
	}

	var colliding []string
	for _, text := range placeholderTexts(p.column, f.conditionsOn(p)) {
		value := fmt.Sprintf("(%s)::text::%s", text, p.typeName)
		var distinct bool
		err := f.db.scan(ctx, &distinct, sqlFile("placeholder_probe"), p.ident(), value, strings.Join(p.unique, ", "), f.rows)
		switch {
		case isRejection(err):
		case err != nil:
			return err
		case distinct:
			p.candidates = append(p.candidates, value)
		default:
			colliding = append(colliding, value)
		}
	}
	p.candidates = append(p.candidates, colliding...)

	if p.parent == nil && len(p.unique) == 0 {
		return nil
	}
	return f.db.execf(ctx, `UPDATE %s SET %s = NULL
		WHERE %[2]s IS NOT NULL AND (%t OR (SELECT count(DISTINCT %[2]s::text) < count(%[2]s) FROM %[1]s))`,
		placeholderTable, p.ident(), p.parent != nil)
}

// parentKey returns a candidate that spreads the rows over the parents.
func (f *filler) parentKey(ctx context.Context, p *placeholder) (string, error) {
	ref := p.parent
	var own, captured, matching string
	for i, name := range ref.columns {
		key := quote.Ident(ref.refColumns[i])
		if name == p.name {
			own = key
		} else if !f.table.lacks(name) {
			captured += key + ", "
			matching += fmt.Sprintf(" AND p.%s = w.%s", key, quote.Ident(name))
		}
	}

	keys := fmt.Sprintf("foreshadow_seed.parents_%s_%d", p.relations[0], slices.Index(f.excluded, p))
	err := f.db.execf(ctx, sqlFile("placeholder_parents"), keys, columnList("p", ref.refColumns), captured, ref.parent.from())
	return fmt.Sprintf(`(SELECT p.%s FROM %s p
		WHERE "fs$rank" = 1 + ("fs$n" - 1) %% (SELECT max("fs$rank") FROM %[2]s p WHERE true%[3]s)%[3]s)::%s`,
		own, keys, matching, p.typeName), err
}

// isRejection reports whether an expression failed because of a value. Some types report that as a syntax error or as an
// internal error.
func isRejection(err error) bool { return causedByRow(err) || hasState(err, "0A", "42", "XX000") }

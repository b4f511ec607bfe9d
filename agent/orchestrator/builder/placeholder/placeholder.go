// Package placeholder gives the columns that source.exclude excludes values that satisfy their constraints.
package placeholder

import (
	"context"
	"embed"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/quote"
)

//go:embed sql
var sqlFiles embed.FS

var sqlFile = catalog.SQLFileReader(sqlFiles)

// Writer fills the excluded columns of a database.
type Writer struct {
	db     *dataset.Session
	tables []*tableRules // parents first
}

// NewWriter reads the constraints of the excluded columns, and hides these columns in the schema until Fill runs.
func NewWriter(db *dataset.Session, sh *dataset.Schema) *Writer {
	w := &Writer{db: db}
	if len(sh.Excluded) == 0 {
		return w
	}

	byTable := map[*dataset.Table]*tableRules{}
	for _, e := range sh.Excluded {
		place := sh.Relations[e.Table]
		c := place.Columns[e.Column]
		if c == nil || e.Inherited {
			continue
		}

		c.Excluded = true
		t := place.Root
		if !t.HasExcluded {
			t.HasExcluded = true
			byTable[t] = &tableRules{table: t, columns: t.Columns, generated: map[string]string{}}
		}
		if e.Identity {
			c.Numbered = true
		} else if !c.Generated {
			byTable[t].addColumn(e)
		}
	}

	for _, c := range sh.Catalog {
		if r := byTable[sh.Relations[c.Label()].Root]; r != nil {
			r.addConstraints(c)
		}
	}

	for _, t := range sh.ParentsFirst() {
		if t.HasExcluded {
			w.tables = append(w.tables, byTable[t])
		}
	}
	w.hideExcluded(sh)
	return w
}

// hideExcluded removes the excluded columns, with their keys and references, from the schema. Sampling and growth would
// otherwise draw conclusions from their missing values.
func (w *Writer) hideExcluded(sh *dataset.Schema) {

	for _, t := range sh.Tables {
		t.ForeignKeys = dataset.Filter(t.ForeignKeys, func(f *dataset.ForeignKey) bool {
			return !lacks(t, f.Columns...) && !lacks(f.Parent, f.RefColumns...)
		})
	}
	for _, r := range w.tables {
		t := r.table
		isCaptured := func(k *dataset.Key) bool { return !lacks(t, k.Columns...) && !lacks(t, NamesIn(k.Predicate)...) }
		t.Keys = dataset.Filter(t.Keys, isCaptured)
		t.Exclusions = dataset.Filter(t.Exclusions, isCaptured)
		t.Lookups = dataset.Filter(t.Lookups, func(name string) bool { return !lacks(t, name) })
		t.Columns = dataset.Filter(t.Columns, func(c *dataset.Column) bool { return !lacks(t, c.Name) })
	}
}

// lacks reports whether one of the columns has no values until the placeholders are written.
func lacks(t *dataset.Table, names ...string) bool {
	return slices.ContainsFunc(t.Columns, func(c *dataset.Column) bool {
		return c.Excluded && !c.Numbered && slices.Contains(names, c.Name)
	})
}

// placeholderTable has a row for each row of the table being filled, with its number "fs$n" and the columns that the
// conditions need.
const placeholderTable = "foreshadow_seed.placeholders"

// Fill gives excluded columns values that satisfy their constraints. It follows growth, so that new rows need no
// special treatment. Validation reports the constraints that remain violated.
func (w *Writer) Fill(ctx context.Context) error {
	for _, r := range w.tables {
		t := r.table
		w.db.Progress.Step("grow", t.Label())
		t.Columns = r.columns
		if err := w.fillTable(ctx, r); err != nil {
			return fmt.Errorf("fill the excluded columns of %s: %w", t.Label(), err)
		}
	}
	return nil
}

func (w *Writer) fillTable(ctx context.Context, r *tableRules) error {
	f := filler{tableRules: r, db: w.db}
	constrained := dataset.Filter(f.excluded, func(p *placeholder) bool {
		return p.parent != nil || len(f.conditionsOn(p)) > 0
	})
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

	values := map[*dataset.Column]string{}
	for _, p := range constrained {
		values[p.Column] = fmt.Sprintf("CASE WHEN t.tableoid IN (%s) THEN w.%s ELSE t.%s END",
			strings.Join(p.relations, ", "), p, p)
		linked := f.linkedTo(p)
		if linked[0] != p {
			continue
		}
		search := placeholderSearch{db: w.db, rules: f.tableRules, columns: linked, rows: f.rows}
		if err := search.satisfy(ctx, f.conditionsOn(linked...)); err != nil {
			return err
		}
	}

	join := " JOIN " + placeholderTable + ` w ON w."fs$table" = t.tableoid AND w."fs$row" = t.ctid`
	_, err := w.db.Rewrite(ctx, r.table, values, join+dataset.InPlace, "excluded columns have no placeholders")
	return err
}

// filler prepares placeholderTable and the candidates for one table.
type filler struct {
	*tableRules
	db   *dataset.Session
	rows int64
}

func (f *filler) numberRows(ctx context.Context) error {
	names := NamesIn(f.conditions...)
	for _, p := range f.excluded {
		if p.parent != nil {
			names = append(names, p.parent.Columns...)
		}
	}
	needed := dataset.Filter(f.columns, func(c *dataset.Column) bool { return slices.Contains(names, c.Name) })

	statement := quote.Fill(`DROP TABLE IF EXISTS {placeholders}; CREATE UNLOGGED TABLE {placeholders} AS
		SELECT tableoid AS "fs$table", ctid AS "fs$row", row_number() OVER (ORDER BY tableoid, ctid) AS "fs$n",
		{columns} FROM {table}`, quote.Fields{
		"placeholders": placeholderTable,
		"columns":      quote.List(needed, (*dataset.Column).Ident),
		"table":        f.table,
	})
	if err := f.db.Run(ctx, statement); err != nil {
		return err
	}
	return f.db.Scanf(ctx, &f.rows, "SELECT count(*) FROM %s", placeholderTable)
}

// prepareColumn lists the candidates that fit a column's type, and removes a default that its keys could reject.
func (f *filler) prepareColumn(ctx context.Context, p *placeholder) error {
	p.candidates = []string{p.Ident(), "NULL::" + p.TypeName}
	if p.parent != nil {
		value, err := f.parentKey(ctx, p)
		if err != nil {
			return err
		}
		p.candidates = append(p.candidates, value)
	}

	var colliding []string
	for _, text := range placeholderTexts(p.Column, f.conditionsOn(p)) {
		value := fmt.Sprintf("(%s)::text::%s", text, p.TypeName)
		query := quote.Fill(sqlFile("placeholder_probe"), quote.Fields{
			"column":    p,
			"candidate": value,
			"terms":     strings.Join(p.unique, ", "),
			"rows":      f.rows,
		})
		var distinct bool
		err := f.db.Scan(ctx, query, &distinct)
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
	return f.db.Run(ctx, quote.Fill(`UPDATE {placeholders} SET {column} = NULL WHERE {column} IS NOT NULL
		AND ({is_reference} OR (SELECT count(DISTINCT {column}::text) < count({column}) FROM {placeholders}))`,
		quote.Fields{"placeholders": placeholderTable, "column": p, "is_reference": p.parent != nil}))
}

// parentKey returns a candidate that spreads the rows over the parents.
func (f *filler) parentKey(ctx context.Context, p *placeholder) (string, error) {
	ref := p.parent
	var own, captured, matching string
	for i, name := range ref.Columns {
		key := quote.Ident(ref.RefColumns[i])
		if name == p.Name {
			own = key
		} else if !lacks(f.table, name) {
			captured += key + ", "
			matching += fmt.Sprintf(" AND p.%s = w.%s", key, quote.Ident(name))
		}
	}

	keys := fmt.Sprintf("foreshadow_seed.parents_%s_%d", p.relations[0], slices.Index(f.excluded, p))
	statement := quote.Fill(sqlFile("placeholder_parents"), quote.Fields{
		"keys":     keys,
		"columns":  dataset.ColumnList("p", ref.RefColumns),
		"captured": captured,
		"parent":   ref.Parent,
	})
	err := f.db.Run(ctx, statement)
	return quote.Fill(`(SELECT p.{key} FROM {keys} p WHERE "fs$rank" = 1 + ("fs$n" - 1) % (SELECT max("fs$rank")
		FROM {keys} p WHERE true{and_matching}){and_matching})::{type}`,
		quote.Fields{"key": own, "keys": keys, "and_matching": matching, "type": p.TypeName}), err
}

// isRejection reports whether an expression failed because of a value. Some types report that as a syntax error or as an
// internal error.
func isRejection(err error) bool {
	return dataset.CausedByRow(err) || dataset.HasState(err, "0A", "42", "XX000")
}

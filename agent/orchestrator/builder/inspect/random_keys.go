package inspect

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// probe holds a few values of a column that look like random keys. Such values do not occur in another column by chance, so
// they reveal a reference whatever its name is.
type probe struct {
	table  *dataset.Table
	column *dataset.Column
	values []string
}

// randomKey is a column that identifies the rows of its table.
type randomKey struct {
	*probe
	found map[string]bool // the values of the probes that it has
}

// inferByValues adds the undeclared references to random keys that their names do not reveal.
func (in Inspector) inferByValues(ctx context.Context, tables []*dataset.Table) error {
	probes, err := in.readProbes(ctx, tables)
	if err != nil {
		return err
	}

	var keys []*randomKey
	for _, p := range probes {
		if p.column == p.table.Identifier() || p.table.IsUnique(p.column.Name) {
			keys = append(keys, &randomKey{probe: p, found: map[string]bool{}})
		}
	}
	err = in.DB.RunParallel(ctx, len(keys), func(ctx context.Context, db *dataset.Session, i int) error {
		return db.Tolerate(keys[i].table, keys[i].search(ctx, db, probes))
	})
	if err != nil {
		return err
	}

	for _, p := range probes {
		k := dataset.Find(keys, func(k *randomKey) bool { return k.contains(p) })
		if k == nil || in.Schema.IsReferenced(p.table, p.column) { // of two keys with the same values, only one refers to the other
			continue
		}
		if err := in.DB.Tolerate(p.table, in.confirm(ctx, p.table, p.column, k.column, &dataset.ForeignKey{Parent: k.table})); err != nil {
			return fmt.Errorf("inspect %s: %w", p.table.Label(), err)
		}
	}
	return nil
}

func mayBeRandom(c *dataset.Column) bool {
	return c.Is(types.UUID, types.Text, types.Varchar, types.BPChar, types.Int8)
}

// readProbes returns the probes of the columns that are not known to be references.
func (in Inspector) readProbes(ctx context.Context, tables []*dataset.Table) ([]*probe, error) {
	probes := make([][]*probe, len(tables))
	err := in.DB.RunParallel(ctx, len(tables), func(ctx context.Context, db *dataset.Session, i int) error {
		t := tables[i]
		columns := dataset.Filter(t.Stored(), func(c *dataset.Column) bool { return mayBeRandom(c) && t.Reference(c.Name) == nil })
		if len(columns) == 0 {
			return nil
		}

		var position int
		var values []string
		query := quote.Join(columns, " UNION ALL ", func(c *dataset.Column) string {
			return quote.Fill(sqlFile("probe"), quote.Fields{"position": slices.Index(columns, c), "column": c, "sample": t.SmallSample()})
		})
		return db.Tolerate(t, db.EachRow(ctx, query, []any{&position, &values}, func() {
			probes[i] = append(probes[i], &probe{table: t, column: columns[position], values: slices.Clone(values)})
		}))
	})
	return slices.Concat(probes...), err
}

// search looks for the values of all probes in one scan.
func (k *randomKey) search(ctx context.Context, db *dataset.Session, probes []*probe) error {
	var values []string
	for _, p := range dataset.Filter(probes, func(p *probe) bool { return p.column != k.column }) {
		values = append(values, p.values...)
	}

	if values == nil {
		return nil
	}

	var value string
	query := quote.Fill(`SELECT {key}::text FROM {table} WHERE {key}::text COLLATE "C" = ANY (ARRAY[{values}]::text[])`,
		quote.Fields{"key": k.column, "table": k.table, "values": quote.List(values, quote.Literal)})
	return db.EachRow(ctx, query, []any{&value}, func() { k.found[value] = true })
}

// contains reports whether the key has most values of a probe, and is not itself a reference.
func (k *randomKey) contains(p *probe) bool {
	found := dataset.Filter(p.values, func(value string) bool { return k.found[value] })
	isCopyOfOwnKey := k.table == p.table && slices.Equal(k.values, p.values)
	return !isCopyOfOwnKey && 2*len(found) > len(p.values) && k.table.Reference(k.column.Name) == nil
}

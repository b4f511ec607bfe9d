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

// isKey reports whether the column identifies the rows of its table.
func (p *probe) isKey() bool {
	return p.column == p.table.Identifier() || p.table.IsUnique(p.column.Name)
}

// inferByValues adds the undeclared references to random keys that their names do not reveal.
func (in Inspector) inferByValues(ctx context.Context, tables []*dataset.Table) error {
	probes, err := in.readProbes(ctx, tables)
	if err != nil {
		return err
	}

	keysWithValue, err := in.searchKeys(ctx, probes)
	if err != nil {
		return err
	}

	for _, p := range probes {
		k := p.chooseKey(keysWithValue)
		if k == nil || in.Schema.IsReferenced(p.table, p.column) { // of two keys with the same values, one refers to the other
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

// keysPerQuery is the number of keys that share one list of all probes' values.
const keysPerQuery = 100

// searchKeys returns the keys in which each value of the probes occurs. It scans each key once.
func (in Inspector) searchKeys(ctx context.Context, probes []*probe) (map[string][]*probe, error) {
	keysWithValue := map[string][]*probe{}
	if len(probes) < 2 {
		return keysWithValue, nil
	}

	values := quote.List(probes, func(p *probe) string { return quote.List(p.values, quote.Literal) })
	for keys := range slices.Chunk(dataset.Filter(probes, (*probe).isKey), keysPerQuery) {
		allKeys := quote.Join(keys, " UNION ALL ", func(k *probe) string {
			return fmt.Sprintf(`SELECT %d, %s::text COLLATE "C" FROM %s`, slices.Index(keys, k), k.column, k.table)
		})
		query := quote.Fill(`SELECT * FROM ({keys} OFFSET 0) k (position, value) WHERE value = ANY (ARRAY[{values}]) ORDER BY 1`,
			quote.Fields{"keys": allKeys, "values": values})

		var position int
		var value string
		err := in.DB.EachRow(ctx, query, []any{&position, &value}, func() {
			keysWithValue[value] = append(keysWithValue[value], keys[position])
		})
		if err != nil {
			return nil, fmt.Errorf("search for references by their values: %w", err)
		}
	}
	return keysWithValue, nil
}

// chooseKey returns a key that has most values of the probe and is not itself a reference, or nil.
func (p *probe) chooseKey(keysWithValue map[string][]*probe) *probe {
	found := map[*probe]int{}
	for _, value := range p.values {
		for _, k := range keysWithValue[value] {
			found[k]++
			isCopyOfOwnKey := k.table == p.table && slices.Equal(k.values, p.values)
			if 2*found[k] > len(p.values) && !isCopyOfOwnKey && k.table.Reference(k.column.Name) == nil {
				return k
			}
		}
	}
	return nil
}

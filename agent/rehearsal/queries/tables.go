package queries

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal/advise"
)

// tableRow is a row of sql/tables.sql.
type tableRow struct {
	OID         uint32
	Name        string
	Parts       []string // itself and its partitions, as schema.table
	Rows, Pages int64
	IsGranted   bool
}

// table is a relation of the copy. A partitioned table includes its partitions.
type table struct {
	tableRow
	lacking difference.Record // why it has fewer rows than it stands for

	unindexedKeys []catalog.ForeignKey // for which a deletion of the referenced row scans the table
}

func (t *table) isLarge() bool {
	return t.Rows >= largeTableRows || slices.ContainsFunc(t.lacking, func(d difference.Difference) bool {
		return d.FullRows >= largeTableRows
	})
}

// scale returns the number of rows that each row stands for.
func (t *table) scale() int64 {
	scale := int64(1)
	for _, d := range t.lacking {
		scale = max(scale, (d.FullRows+d.Rows/2)/max(d.Rows, 1))
	}
	return scale
}

// readTables describes the tables of the migrated copy.
func (r *run) readTables(ctx context.Context) error {
	var callers []string
	for _, s := range r.Production {
		callers = append(callers, s.Roles...)
	}
	rows, err := catalog.Rows[tableRow](ctx, r.owner, sqlFile("tables"), callers)
	if err != nil {
		return fmt.Errorf("read the sizes of the tables: %w", err)
	}

	r.tables = map[uint32]*table{}
	lacking := r.Differences.Filter(difference.Difference.LacksRows)
	for _, row := range rows {
		isPart := func(d difference.Difference) bool { return slices.Contains(row.Parts, d.Table) }
		r.tables[row.OID] = &table{tableRow: row, lacking: lacking.Filter(isPart)}
	}

	definitions, err := catalog.Tables(ctx, catalog.On(r.owner))
	if err != nil {
		return err
	}
	for _, d := range definitions {
		for _, key := range d.ForeignKeys {
			servesKey := func(x catalog.Index) bool { return x.Valid && slices.Contains(key.Columns, x.KeyColumns[0]) }
			if t := r.tables[d.Root]; t != nil && d.Kind == "r" && !slices.ContainsFunc(d.Indexes, servesKey) {
				t.unindexedKeys = append(t.unindexedKeys, key)
			}
		}
	}

	var trigramSchema string
	const trigramSQL = `SELECT coalesce(min(nspname), '') FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace
		WHERE extname = 'pg_trgm'`
	err = r.owner.QueryRow(ctx, trigramSQL).Scan(&trigramSchema)
	r.hasTrigrams = trigramSchema != ""
	r.proposer = advise.NewProposer(definitions, trigramSchema)
	return err
}

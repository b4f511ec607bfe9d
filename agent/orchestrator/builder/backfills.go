package builder

import (
	"context"
	"fmt"

	"foreshadow/agent/orchestrator/builder/objects"
	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/history"
)

// negligibleShare of a table's rows may have values in a new column, because the application writes it at once.
const negligibleShare = 0.01

// backfill describes how a column's filled share has risen, or returns "". Only the beginning and the end of a backfill
// count, so that it causes at most two updates. The first rows of an empty table are growth instead.
func backfill(before, now float64) string {
	switch {
	case before < 0 || now-before <= negligibleShare:
	case now == 1:
		return "was filled on the primary"
	case before <= negligibleShare:
		return "was partly filled on the primary"
	}
	return ""
}

// columnKey is the key of a column in Snapshot.Filled. It survives renames.
func columnKey(o catalog.Object) string { return fmt.Sprint(o.OID, ".", o.Number) }

// filledShares measures the columns that were added since capture began, and all columns of partitioned tables, whose
// age is unknown. It omits those that are known to be full, and those that cannot be read, such as excluded ones.
func (p *primary) filledShares(ctx context.Context, current []catalog.Object, lsn history.LSN,
	known map[string]float64) map[string]float64 {
	lastOriginal := map[uint32]int16{}
	for _, table := range p.store.Lineages() {
		if len(table.Shapes) > 0 {
			for _, c := range table.Shapes[0].Columns {
				lastOriginal[table.OID] = c.AttNum
			}
		}
	}

	shares := map[string]float64{}
	for _, o := range current {
		if o.Kind != "column" || o.Number <= lastOriginal[o.OID] || known[columnKey(o)] == 1 {
			continue
		}
		if share, err := p.store.FilledShare(ctx, o.OID, lsn, o.Column, o.Missing); err == nil {
			shares[columnKey(o)] = share
		}
	}
	return shares
}

// Backfilled lists the columns that the primary has filled since an instance got its rows. built may be nil.
func (builder Builder) Backfilled(ctx context.Context, source string,
	built *objects.Snapshot) (record difference.Record, err error) {
	p, err := builder.primary(source)
	if p == nil || built == nil {
		return nil, err
	}

	current, err := p.catalog.Objects(ctx, source)
	shares := p.filledShares(ctx, current, 0, built.Filled)
	for _, o := range current {
		key := columnKey(o)
		if detail := backfill(built.Filled[key], shares[key]); o.Kind == "column" && detail != "" {
			record = append(record, difference.Difference{Kind: difference.OutdatedSchema, Table: o.Table,
				Column: o.Column, Detail: detail})
		}
	}
	return record, err
}

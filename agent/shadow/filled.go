package shadow

import (
	"context"
	"fmt"

	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// FilledShare returns the share of a table's rows in which a column differs from its initial value, which is nil for
// NULL. It returns -1 for an empty table.
func (qs *queries) FilledShare(ctx context.Context, oid uint32, asOf history.LSN, column string,
	initial *string) (float64, error) {
	value := "NULL"
	if initial != nil {
		value = quote.Standard(*initial)
	}
	sql := fmt.Sprintf("SELECT coalesce(avg((%s IS DISTINCT FROM %s)::INT), -1) FROM (",
		quote.Ident(types.Column(column)), value)
	rows, err := qs.queryOf(ctx, oid, asOf, sql, ")", history.Query{})
	if err != nil {
		return 0, err
	}
	defer rows.Close()

	batch, err := rows.Next(ctx)
	if err != nil {
		return 0, err
	}
	return batch.Columns[0].Floats[0], nil
}

package shadow

import (
	"context"

	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/types"
)

// Sorted is like Rows, in the order of one or more columns. Values that are stored as text are compared byte by byte.
func (qs *queries) Sorted(ctx context.Context, oid uint32, asOf history.LSN, columns []string) (result.Rows, error) {
	order := quote.List(columns, func(name string) string { return "t." + quote.Ident(types.Column(name)) })
	return qs.rowsWhere(ctx, oid, asOf, "true ORDER BY "+order, history.Query{})
}

package shadow

import (
	"context"
	"fmt"
	"time"

	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// ChangedAge returns the greatest age, by the time in a column, at which a row of a table was updated or deleted since
// a time. watched is the length of the history that was examined, which is shorter if the history begins later.
func (d *DB) ChangedAge(ctx context.Context, oid uint32, column string,
	since time.Time) (changed, watched time.Duration, err error) {
	ctx, done := d.Reading(ctx)
	defer done()
	versions, err := d.Source(ctx, history.Ref{OID: oid, Versions: true, Since: history.AsOf{Time: since}})
	if err != nil {
		if versions, err = d.Source(ctx, history.Ref{OID: oid, Versions: true}); err != nil {
			return 0, 0, err
		}
	}
	rows, err := d.Query(ctx, history.Query{SQL: fmt.Sprintf("SELECT least(greatest(max(epoch(valid_to) - epoch(%s)), 0), "+
		"3e9)::BIGINT, coalesce(epoch(now()) - epoch(min(valid_from)), 0)::BIGINT FROM (%s)",
		quote.Ident(types.Column(column)), versions)})
	if err != nil {
		return 0, 0, err
	}
	defer rows.Close()
	b, err := rows.Next(ctx)
	if err != nil {
		return 0, 0, err
	}
	return time.Duration(b.Columns[0].Ints[0]) * time.Second, time.Duration(b.Columns[1].Ints[0]) * time.Second, nil
}

package encode

import (
	"context"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/sql/result"
)

// TextRows calls each with the values of every row in text format, with nil for NULL. The values are valid until each
// returns. parameters holds the session settings that determine the format.
func TextRows(ctx context.Context, fields []result.Field, rows result.Rows, parameters map[string]string,
	each func(values [][]byte)) error {
	e, err := New(fields, nil, func() (*Settings, error) { return ParseSettings(parameters) })
	if err != nil {
		return err
	}

	var message []byte
	var row pgproto3.DataRow
	for b, err := range result.Batches(ctx, rows) {
		if err == nil {
			err = e.Batch(b)
		}
		for i := 0; err == nil && i < b.Len; i++ {
			if message, err = e.AppendRow(message[:0], b, i); err == nil {
				err = row.Decode(message[5:]) // after the message's type and length
			}
			if err == nil {
				each(row.Values)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

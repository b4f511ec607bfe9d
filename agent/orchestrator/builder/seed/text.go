package seed

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"foreshadow/sql/result"
)

const maxTextBytes = 64 << 20

// ReadText reads and closes a small result. It returns the names of the columns, and a line in COPY's text format for
// each row.
func ReadText(ctx context.Context, rows result.Rows) (columns, lines []string, err error) {
	defer rows.Close()
	e := &encoder{ctx: ctx, rows: rows, fields: rows.Fields(), progress: func(int) {}}
	for i, f := range e.fields {
		e.take = append(e.take, i)
		columns = append(columns, f.Name)
	}

	text, err := io.ReadAll(io.LimitReader(e, maxTextBytes))
	if len(text) == maxTextBytes {
		return nil, nil, errors.New("the rows are too large to hold in memory")
	}
	return columns, slices.Collect(strings.Lines(string(text))), err
}

package csvfile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"foreshadow/forecast"
)

// Events reads events with the columns name, start, end and, optionally, every. An empty end marks a permanent change,
// such as a deployment. every is a duration such as 168h. Names are case-insensitive. Errors include the line number.
func Events(in io.Reader, f Format) ([]forecast.Event, error) {
	t, err := Open(in, f, func(header []string) bool { return eventColumns(header) != nil })
	if errors.Is(err, io.EOF) {
		return nil, errors.New("the file is empty; the first line must be name,start,end or name,start,end,every")
	}
	if err != nil {
		return nil, err
	}

	columns := eventColumns(t.Header)
	if columns == nil {
		return nil, fmt.Errorf("line %d: the header %q must be name,start,end or name,start,end,every", t.Line(),
			strings.Join(t.Header, ","))
	}

	var out []forecast.Event
	err = t.eachRow(func(row []string, line int) error {
		if slices.Max(columns) >= len(row) {
			return fmt.Errorf("line %d: %d cells where the header has %d", line, len(row), len(t.Header))
		}
		var cells [4]string
		for i, at := range columns {
			cells[i] = strings.TrimSpace(row[at])
		}
		e, err := t.event(cells)
		if err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
		if i := slices.IndexFunc(out, func(o forecast.Event) bool { return strings.EqualFold(o.Name, e.Name) }); i >= 0 {
			e.Name = out[i].Name
		}
		out = append(out, e)
		return nil
	})
	return out, err
}

// eventColumns returns the indexes of name, start, end and, if present, every. It returns nil for any other header.
func eventColumns(header []string) []int {
	var columns []int
	for _, name := range []string{"name", "start", "end", "every"} {
		at := slices.IndexFunc(header, func(h string) bool { return strings.EqualFold(strings.TrimSpace(h), name) })
		if at < 0 && name != "every" {
			return nil
		}
		if at >= 0 {
			columns = append(columns, at)
		}
	}
	return columns
}

func (t *Table) event(row [4]string) (e forecast.Event, err error) {
	e.Name = row[0]
	if e.From, err = t.Time(row[1]); err != nil {
		return e, err
	}
	if row[2] != "" {
		if e.To, err = t.Time(row[2]); err != nil {
			return e, err
		}
		if !e.To.After(e.From) {
			return e, fmt.Errorf("event %q does not end after its start", e.Name)
		}
	}
	if row[3] == "" {
		return e, nil
	}
	if e.Every, err = time.ParseDuration(row[3]); err != nil || e.To.IsZero() || e.Every < e.To.Sub(e.From) {
		return e, fmt.Errorf("event %q recurs every %q: that must be a duration such as 168h, not shorter than the event, "+
			"which must have an end", e.Name, row[3])
	}
	return e, nil
}

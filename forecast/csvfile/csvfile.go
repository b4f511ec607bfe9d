// Package csvfile reads series from CSV and writes forecasts as CSV, for the forecast and backtest commands. It reads
// three shapes: wide, with one series per line (id,V1,V2,...); long, with one value per line (id,time,value); and
// dated, with one series per column (day,orders,users). Table reads CSV files in any common dialect, and also serves
// the imports of agent/predict.
package csvfile

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"foreshadow/forecast"
)

// WideStep is the step of series in the wide shape, which has no timestamps. They start at the zero time.
const WideStep = time.Hour

// maxSteps limits the length of a series in the long shape, so that one wrong date cannot exhaust memory.
const maxSteps = 2_000_000

// Each passes the series of a CSV file to take, in order of first appearance. Missing values are NaN, and errors
// include the line number. For the wide shape, only one series is in memory at a time. An error from take stops reading
// and is returned unchanged.
func Each(in io.Reader, f Format, take func(forecast.Series) error) error {
	t, err := Open(in, f, func(header []string) bool {
		_, long := longColumns(header)
		return long
	})
	if errors.Is(err, io.EOF) {
		return errors.New("the file is empty; the first line must be id,V1,V2,... or id,time,value")
	}
	if err != nil {
		return err
	}

	header := t.Header
	if long, ok := longColumns(header); ok {
		return eachLong(t, long, false, take)
	}
	if len(header) < 2 {
		return fmt.Errorf("line %d: the header %q has one column; it must be id,V1,V2,... or id,time,value", t.Line(),
			strings.Join(header, ","))
	}
	if _, err := strconv.ParseFloat(header[len(header)-1], 64); err == nil {
		return fmt.Errorf("line %d: the header ends in the number %q; a header line id,V1,V2,... or id,time,value "+
			"must come first", t.Line(), header[len(header)-1])
	}

	if t.unread, err = t.Read(); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if t.unread != nil {
		if dated, ok := t.datedColumns(t.unread); ok {
			return eachLong(t, dated, true, take)
		}
	}
	return eachWide(t, take)
}

func eachWide(t *Table, take func(forecast.Series) error) error {
	seen := map[string]int{}
	err := t.eachRow(func(row []string, line int) error {
		id := strings.Clone(strings.TrimSpace(row[0]))
		if before, dup := seen[id]; dup {
			return fmt.Errorf("line %d: series %q already appears on line %d", line, id, before)
		}
		seen[id] = line
		values := make([]float64, 0, len(row)-1)
		for i, cell := range row[1:] {
			v, err := t.Number(cell)
			if err != nil {
				return fmt.Errorf("line %d, column %d: %w", line, i+2, err)
			}
			values = append(values, v)
		}

		// Shorter series are padded with empty cells.
		for len(values) > 0 && math.IsNaN(values[len(values)-1]) {
			values = values[:len(values)-1]
		}
		if len(values) == 0 {
			return fmt.Errorf("line %d: series %q holds no values", line, id)
		}
		return take(forecast.Series{ID: id, Source: "import", Step: WideStep, Values: values})
	})
	if err == nil && len(seen) == 0 {
		return errors.New("the file holds a header and no series")
	}
	return err
}

// Write writes forecasts as id,h,mean,lo,hi, with h counted from 1.
func Write(out io.Writer, results []*forecast.Result) error {
	w := csv.NewWriter(out)
	_ = w.Write([]string{"id", "h", "mean", "lo", "hi"}) // Error reports the first failed write
	for _, r := range results {
		for k, p := range r.Points {
			_ = w.Write([]string{r.Series.ID, strconv.Itoa(k + 1), text(p.Mean), text(p.Lo), text(p.Hi)})
		}
	}
	w.Flush()
	return w.Error()
}

// text formats a value with ten significant digits, so that output is the same on all machines.
func text(v float64) string { return strconv.FormatFloat(v, 'g', 10, 64) }

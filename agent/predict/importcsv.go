package predict

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"foreshadow/forecast"
	"foreshadow/forecast/csvfile"
	"foreshadow/forecast/series"
	"foreshadow/sql/sqlerr"
)

const importChunk = 10_000

// ImportCSV imports a load history with the columns series, at and value, and returns the number of new values. Names
// of series are those of foreshadow.series. An unknown name or an unreadable line ends the import with an error that
// names the line; values stored before it stay. Steps that already have a value are skipped, so an import can be
// repeated.
func (r *Runner) ImportCSV(ctx context.Context, path string) (int, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, fmt.Errorf("open history: %w", err)
	}
	defer f.Close()
	known, err := storedSeries(ctx, r.o.Store)
	if err != nil {
		return 0, err
	}
	n := 0
	err = readHistory(f, func(chunk []forecast.Sample) error {
		chunk = slices.DeleteFunc(chunk, func(s forecast.Sample) bool {
			stored := known[s.Series.ID]
			return measured(valueBefore(stored, s.At.Add(stored.Step)))
		})
		if len(chunk) == 0 {
			return nil
		}
		if err := r.o.Store.AppendSamples(ctx, chunk); err != nil {
			return fmt.Errorf("append samples: %w", err)
		}
		n += len(chunk)
		return nil
	})
	return n, err
}

// readHistory parses a three-column file with an optional header and passes it to use in chunks.
func readHistory(f io.Reader, use func([]forecast.Sample) error) error {
	t, err := csvfile.Open(f, csvfile.Format{}, func(row []string) bool {
		if len(row) != 3 {
			return false
		}
		_, _, known := series.Parse(strings.TrimSpace(row[0]))
		return known || strings.EqualFold(strings.TrimSpace(row[0]), "series")
	})
	if errors.Is(err, io.EOF) {
		return use(nil)
	}
	if err != nil {
		return sqlerr.New(sqlerr.InvalidText, "history file: %s", err)
	}
	record := t.Header
	if strings.EqualFold(record[0], "series") {
		record, err = t.Read()
	}
	var chunk []forecast.Sample
	for ; err == nil; record, err = t.Read() {
		sample, err := importLine(t, record)
		if err != nil {
			return err
		}
		if chunk = append(chunk, sample); len(chunk) == importChunk {
			if err := use(chunk); err != nil {
				return err
			}
			chunk = nil
		}
	}
	if !errors.Is(err, io.EOF) {
		return sqlerr.New(sqlerr.InvalidText, "history file: %s", err)
	}
	return use(chunk)
}

func importLine(t *csvfile.Table, record []string) (out forecast.Sample, err error) {
	bad := func(code, format string, args ...any) *sqlerr.Error {
		return sqlerr.New(code, "history file, line %d: %s", t.Line(), fmt.Sprintf(format, args...))
	}
	if len(record) != 3 {
		return out, bad(sqlerr.InvalidText, "expected 3 columns but found %d", len(record))
	}
	name := strings.TrimSpace(record[0])
	measure, object, known := series.Parse(name)
	if !known {
		return out, bad(sqlerr.UndefinedObject, "series %q does not exist", name).
			WithHint("Use names of foreshadow.series, such as load.total_calls or host.cpu.")
	}
	out.Series = measure.Series(object)
	out.Series.Source = "import"
	if out.At, err = t.Time(record[1]); err != nil {
		return out, bad(sqlerr.InvalidDatetime, "%s", err).WithHint("Write times as in 2026-11-01T12:00:00Z.")
	}
	if out.Value, err = t.Number(record[2]); err != nil || !measured(out.Value) {
		return out, bad(sqlerr.InvalidText, "%q is not a number", record[2])
	}
	return out, nil
}

package predict

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/cluster/durable"
	"foreshadow/forecast"
	"foreshadow/forecast/csvfile"
	"foreshadow/forecast/series"
	"foreshadow/sql/sqlerr"
)

// Suffixes of inbox files: DDL events, series values and rejected files.
const (
	inboxDDL     = ".ddl.csv"
	inboxSeries  = ".series.csv"
	inboxRefused = ".refused"
)

// importInbox imports the files queued by the import commands and reports whether it imported any. Invalid files are
// renamed and logged. Files that could not be stored are retried.
func (r *Runner) importInbox(ctx context.Context) (taken bool) {
	if r.o.Inbox == "" {
		return false
	}
	files, err := os.ReadDir(r.o.Inbox) // names start with a timestamp, so this is in time order
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			r.o.Log.Warn("could not read the import directory", "error", err)
		}
		return false
	}

	for _, f := range files {
		name := filepath.Join(r.o.Inbox, f.Name())
		var n int
		switch {
		case strings.HasPrefix(f.Name(), "."): // still being written
			continue
		case strings.HasSuffix(f.Name(), inboxDDL):
			n, err = r.importDDLFile(ctx, name)
		case strings.HasSuffix(f.Name(), inboxSeries):
			n, err = r.ImportCSV(ctx, name)
		default:
			continue
		}
		if ctx.Err() != nil {
			return taken
		}

		switch {
		case unreadable(err):
			r.o.Log.Error("could not read an import file", "file", f.Name(), "error", err)
			err = os.Rename(name, name+inboxRefused)
		case err != nil:
			r.o.Log.Warn("could not store an import; retrying", "file", f.Name(), "error", err)
			continue
		default:
			r.o.Log.Info("history imported", "file", f.Name(), "new", n)
			taken, err = true, os.Remove(name)
		}
		if err != nil {
			r.o.Log.Warn("could not move an import file", "error", err)
		}
	}
	return taken
}

// unreadable reports whether an error was caused by the file rather than the store.
func unreadable(err error) bool {
	code := sqlerr.Code(err)
	return strings.HasPrefix(code, "22") || strings.HasPrefix(code, "42")
}

func (r *Runner) importDDLFile(ctx context.Context, name string) (int, error) {
	f, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	h, err := ReadHistory(f, csvfile.Format{}, "", r.o.Clock())
	if err != nil {
		return 0, err
	}
	return r.ImportHistory(ctx, h.Events)
}

// QueueHistory puts DDL events into the inbox of an agent, which imports them while it runs or when it starts.
func QueueHistory(inbox string, events []forecast.SchemaEvent, now time.Time) error {
	records := [][]string{{"timestamp", "table", "kind", "object"}}
	for _, e := range events {
		table, object := e.Relation, e.Object
		if e.Kind == "rename_table" && object != "" {
			table, object = object, table // the order that ReadHistory expects
		}
		records = append(records, []string{e.At.Format(time.RFC3339Nano), table, e.Kind, object})
	}
	return queue(inbox, now, inboxDDL, func(w *csv.Writer) error { return w.WriteAll(records) })
}

// QueueSamples puts values of series into the inbox. read passes them in chunks; if it fails, nothing is queued.
func QueueSamples(inbox string, now time.Time, read func(use func([]forecast.Sample) error) error) error {
	return queue(inbox, now, inboxSeries, func(w *csv.Writer) error {
		return read(func(samples []forecast.Sample) error {
			for _, s := range samples {
				if err := w.Write([]string{s.Series.ID, s.At.UTC().Format(time.RFC3339),
					strconv.FormatFloat(s.Value, 'g', -1, 64)}); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// queue writes a file into the inbox atomically.
func queue(inbox string, now time.Time, ending string, write func(*csv.Writer) error) error {
	name := strings.ReplaceAll(now.UTC().Format("20060102T150405.000000000"), ".", "") + ending
	var invalid error
	err := durable.Replace(filepath.Join(inbox, name), 0o600, func(f *os.File) error {
		w := csv.NewWriter(f)
		if invalid = write(w); invalid != nil {
			return invalid
		}
		w.Flush()
		return errors.Join(w.Error(), f.Chmod(0o644)) // the agent may run as another user; the directory is private
	})
	if err != nil && invalid == nil {
		return fmt.Errorf("queue import: %w", err)
	}
	return err
}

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

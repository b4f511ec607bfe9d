package predict

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"foreshadow/cluster/durable"
	"foreshadow/forecast"
	"foreshadow/forecast/csvfile"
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

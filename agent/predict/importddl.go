package predict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/csvfile"
	"foreshadow/forecast/hazard"
	"foreshadow/sql/sqlerr"
)

// History is the content of a file of DDL events.
type History struct {
	Events  []forecast.SchemaEvent
	Bulk    int // migrations treated as a squashed or initial schema; only their new tables count
	Skipped int // rows that name no table or are about other objects
}

// The event count from which a migration is bulk, and the number of bad rows that an error lists.
const (
	bulkEvents = 60
	listedRows = 10
)

// Kinds of events about tables, and other known kinds, which are skipped.
var (
	tableKinds = []string{"create_table", "drop_table", "rename_table", "add_column", "drop_column", "rename_column",
		"alter_type", "alter_null", "alter_default", "alter_other",
		"add_index", "drop_index", "rename_index", "add_trigger", "drop_trigger",
		"add_constraint", "drop_constraint", "validate_constraint", "rename_constraint"}
	otherKinds = []string{"create_view", "drop_view", "create_type", "alter_type_enum", "create_function"}
)

// ReadHistory reads DDL events from CSV. The header must have timestamp, table and kind; migration, object and
// project are optional, other columns are ignored. A file with several projects needs the name of one. If any row is
// unreadable, nothing is read and the error lists the lines. Table names may be qualified.
func ReadHistory(f io.Reader, format csvfile.Format, project string, now time.Time) (History, error) {
	h := historyFile{project: project, now: now, size: map[string]int{}, projects: map[string]bool{}}
	if err := h.header(f, format); err != nil {
		return History{}, err
	}
	record, err := h.csv.Read()
	for ; err == nil; record, err = h.csv.Read() {
		if err := h.row(record); err != nil {
			h.bad = append(h.bad, fmt.Sprintf("line %d: %s", h.csv.Line(), err))
		}
	}
	if !errors.Is(err, io.EOF) { // an unterminated quote
		h.bad = append(h.bad, err.Error())
	}
	return h.finish()
}

type historyFile struct {
	csv      *csvfile.Table
	column   map[string]int
	project  string
	now      time.Time
	rows     []forecast.SchemaEvent
	from     []string // the migration of each row
	size     map[string]int
	projects map[string]bool
	skipped  int
	bad      []string
}

var needed = []string{"timestamp", "table", "kind"}

func (h *historyFile) header(f io.Reader, format csvfile.Format) (err error) {
	places := func(header []string) map[string]int {
		at := map[string]int{}
		for i, name := range header {
			at[strings.ToLower(strings.TrimSpace(name))] = i
		}
		return at
	}

	h.csv, err = csvfile.Open(f, format, func(header []string) bool {
		at := places(header)
		return !slices.ContainsFunc(needed, func(name string) bool { _, ok := at[name]; return !ok })
	})
	if err != nil {
		return sqlerr.New(sqlerr.InvalidText, "invalid header in file of DDL events: %s", err)
	}

	h.column = places(h.csv.Header)
	for _, name := range needed {
		if _, ok := h.column[name]; !ok {
			return sqlerr.New(sqlerr.UndefinedColumn, "column %q does not exist in the file of DDL events", name).
				WithHint("The header needs at least timestamp, table and kind.")
		}
	}
	return nil
}

// field returns a column's value, or "" if the file has no such column.
func (h *historyFile) field(record []string, name string) string {
	if i, ok := h.column[name]; ok {
		return strings.TrimSpace(record[i])
	}
	return ""
}

// row adds or skips a row, or returns why it is invalid.
func (h *historyFile) row(record []string) (err error) {
	if len(record) != len(h.csv.Header) {
		return fmt.Errorf("expected %d columns but found %d", len(h.csv.Header), len(record))
	}
	project := h.field(record, "project")
	h.projects[project] = true
	if h.project != "" && project != h.project {
		return nil
	}

	e := forecast.SchemaEvent{Relation: h.field(record, "table"), Kind: h.field(record, "kind"),
		Object: h.field(record, "object"), Source: "imported"}
	if e.At, err = h.csv.Time(h.field(record, "timestamp")); err != nil {
		return fmt.Errorf("timestamp %w", err)
	}
	switch {
	case e.At.After(h.now):
		return fmt.Errorf("timestamp %s is in the future", e.At.Format(time.RFC3339))
	case slices.Contains(otherKinds, e.Kind) || e.Relation == "" && slices.Contains(tableKinds, e.Kind):
		h.skipped++
		return nil
	case !slices.Contains(tableKinds, e.Kind):
		return fmt.Errorf("unrecognized kind %q", e.Kind)
	}

	if e.Kind == "rename_table" { // table is the old name; object is the new one, if known
		if to := e.Object; to != "" && !strings.EqualFold(to, "to") {
			e.Relation, e.Object = to, e.Relation
		} else {
			e.Object = ""
		}
	}

	migration := h.field(record, "migration")
	h.rows, h.from = append(h.rows, e), append(h.from, migration)
	if migration != "" {
		h.size[migration]++
	}
	return nil
}

// finish drops bulk migrations. It fails for bad rows, several projects or no events.
func (h *historyFile) finish() (History, error) {
	if n := len(h.bad); n > 0 {
		listed := strings.Join(h.bad[:min(n, listedRows)], "\n")
		if n > listedRows {
			listed += fmt.Sprintf("\n... and %d more", n-listedRows)
		}
		return History{}, sqlerr.New(sqlerr.InvalidText, "%d invalid rows, so nothing was imported:\n%s", n, listed).
			WithHint("Write times as in 2026-11-01T12:00:00Z. Known kinds are %s.",
				strings.Join(append(slices.Clone(tableKinds), otherKinds...), ", "))
	}

	names := slices.Sorted(maps.Keys(h.projects))
	if h.project == "" && len(names) > 1 {
		return History{}, sqlerr.New(sqlerr.InvalidParameterValue, "file contains %d projects", len(names)).
			WithHint("Select the project of this database with --project: %s.", strings.Join(names, ", "))
	}
	if h.project != "" && !h.projects[h.project] {
		return History{}, sqlerr.New(sqlerr.UndefinedObject, "project %q does not exist in the file", h.project).
			WithHint("Its projects are %s.", strings.Join(names, ", "))
	}

	out := History{Skipped: h.skipped}
	for _, n := range h.size {
		if n >= bulkEvents {
			out.Bulk++
		}
	}

	for i, e := range h.rows {
		if h.size[h.from[i]] < bulkEvents || e.Kind == hazard.CreateTable {
			out.Events = append(out.Events, e)
		}
	}
	if len(out.Events) == 0 {
		return History{}, sqlerr.New(sqlerr.InvalidText, "file contains no table changes")
	}
	return out, nil
}

// ImportHistory stores new DDL events and returns their number. An unqualified table belongs to the schema of the
// only captured table with that name, otherwise to public.
func (r *Runner) ImportHistory(ctx context.Context, events []forecast.SchemaEvent) (int, error) {
	relations, err := r.o.Store.Relations(ctx)
	if err != nil {
		return 0, fmt.Errorf("read relations: %w", err)
	}
	schemas := map[string]string{}
	for _, rel := range relations {
		if _, twice := schemas[rel.Name]; twice {
			schemas[rel.Name] = "public"
		} else {
			schemas[rel.Name] = rel.Schema
		}
	}

	qualify := func(name string) string {
		if strings.Contains(name, ".") {
			return name
		}
		return cmp.Or(schemas[name], "public") + "." + name
	}

	events = slices.Clone(events)
	for i := range events {
		events[i].Relation = qualify(events[i].Relation)
		if events[i].Kind == "rename_table" && events[i].Object != "" {
			events[i].Object = qualify(events[i].Object)
		}
	}
	return r.o.Store.AppendSchemaEvents(ctx, events)
}

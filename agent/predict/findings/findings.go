// Package findings lists what will break in a database, when, and the SQL that prevents it. It combines the limits that
// package predict has forecast with checks of the catalog and statistics, and forecasts nothing itself. Each check is a
// query in checks/ that returns JSON objects, and a template that turns one object into a finding. The package only
// reads: it never runs a fix.
package findings

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

const day = 24 * time.Hour

// Severities, from the most to the least severe.
const (
	Critical = "critical"
	Warning  = "warning"
	Info     = "info"
)

var severities = []string{Critical, Warning, Info}

// Finding is one problem and its fix. The dates are zero if the problem exists already or cannot be dated.
type Finding struct {
	Severity string    `json:"severity"`
	Kind     string    `json:"kind"`
	Object   string    `json:"object"`
	Early    time.Time `json:"p10,omitzero"`
	Median   time.Time `json:"p50,omitzero"`
	Summary  string    `json:"finding"`
	Evidence string    `json:"evidence"`
	Fix      string    `json:"fix"` // an SQL script; only comments if no statement can solve the problem

	Limit   forecast.Limit `json:"-"`
	Private bool           `json:"-"` // derived from the values in Table
	Table   uint32         `json:"-"` // 0 if unknown
}

// List is the result of checking a database. Findings are ordered by severity, then by date.
type List struct {
	At       time.Time `json:"at"`
	Findings []Finding `json:"findings"`
	Notes    []string  `json:"notes"`  // what could not be judged, and what would help
	Failed   []string  `json:"failed"` // checks that ended with an error
}

// Options holds the thresholds that a user may change.
type Options struct {
	MinStatistics time.Duration // how long an index or old rows must have been observed to call them unused
	LargeTable    float64       // size in bytes from which archiving or partitioning is advised
	Replicas      []*conninfo.Reader
}

// Defaults are the options of the agent.
var Defaults = Options{MinStatistics: 30 * day, LargeTable: 10 << 30}

// Input is what the caller knows about the database's past and future.
type Input struct {
	Options
	At     time.Time
	Limits []forecast.Limit
	Tables []Aging
	// Standbys is what agents report about the standbys. If there are any, an index is called unused only if all
	// replicas were read.
	Standbys []Standby
	// Reach forecasts when the series of a key or of a table's rows reaches a value.
	Reach func(m series.Measure, object string, value float64) forecast.Limit
}

// Standby is the load of a standby and its index usage in one database.
type Standby struct {
	Agent        string
	Since        time.Time `json:"-"` // start of the statistics; zero if they are unknown
	Used         []uint32  `json:"-"` // the indexes that were scanned
	Connections  int
	Transactions float64 // per second
}

// Aging describes a growing table whose old rows might be archived.
type Aging struct {
	Relation, Column         string
	Bytes, OldBytes, Daily   float64 // OldBytes is the size of the rows older than KeepDays; Daily is the growth
	KeepDays                 int
	WatchedDays, ChangedDays int // length of the change history, and the greatest age at which a row changed in it
}

// Connect opens a connection whose queries are read-only and have short timeouts.
func Connect(ctx context.Context, dsn string) (*conninfo.Reader, error) {
	return conninfo.OpenReader(ctx, dsn, conninfo.Settings{"application_name": "foreshadow findings",
		"statement_timeout": "10s", "lock_timeout": "200ms"})
}

// facts is one result of a check's query. These fields have a meaning outside the template:
//
//	Kind, Object  identify the finding, unless it is about a limit
//	Severity      the severity of a finding without a date, and otherwise the highest one
//	Table         the OID of the table whose values the finding reveals
//	Rows          the row count from which the problem exists
//	Note          replaces the finding with a note
type facts map[string]any

func (f facts) text(name string) string {
	text, _ := f[name].(string)
	return text
}

type finder struct {
	Input
	db      *conninfo.Reader
	list    List
	widened map[string]bool // columns that an earlier fix widens
}

// Find checks a database. If db is nil, the list has only the limits, without fixes.
func Find(ctx context.Context, db *conninfo.Reader, in Input) List {
	f := &finder{Input: in, db: db, list: List{At: in.At, Findings: []Finding{}, Notes: []string{}, Failed: []string{}},
		widened: map[string]bool{}}
	f.limits(ctx)
	scans := map[string]float64{}
	read := 0
	for i, replica := range in.Replicas {
		name, failures := fmt.Sprint("replica ", i+1), len(f.list.Failed)
		for _, index := range f.query(ctx, replica, name, script("replica"), facts{"MinSeconds": in.MinStatistics.Seconds()}) {
			count, _ := index["Scans"].(float64)
			scans[index.text("Index")] += count
		}
		if len(f.list.Failed) == failures {
			read++
		}
	}
	for _, s := range in.Standbys {
		for _, index := range s.Used {
			scans[fmt.Sprint(index)]++
		}
		if !s.Since.IsZero() && time.Since(s.Since) >= in.MinStatistics {
			read++
		}
	}
	disk := f.disk()
	arguments := facts{"MinSeconds": in.MinStatistics.Seconds(), "Large": in.LargeTable, "Tables": in.Tables,
		"Replicas": read, "Scans": scans, "Standbys": in.Standbys, "Observed": len(in.Standbys), "DiskFills": !disk.P50.IsZero()}
	for _, check := range []string{"slots", "indexes", "autovacuum", "archive", "standbys"} {
		for _, found := range f.query(ctx, db, check, script(check), arguments) {
			l := forecast.Limit{Kind: found.text("Kind"), Object: found.text("Object")}
			if rows, later := found["Rows"].(float64); later {
				reached := in.Reach(series.VolumeRows, l.Object, rows)
				if reached.Kind, reached.Object = l.Kind, l.Object; !f.within(reached.P50, horizon) {
					continue
				}
				l = reached
			}
			found["Disk"] = disk
			f.add(l.Kind, l, found)
		}
	}
	slices.SortStableFunc(f.list.Findings, func(a, b Finding) int {
		return cmp.Or(slices.Index(severities, a.Severity)-slices.Index(severities, b.Severity),
			forecast.CompareDates(a.Early, b.Early))
	})
	return f.list
}

// query runs a check. Its arguments, if any, are passed as JSON in $1. A failure is recorded, and returns no facts.
func (f *finder) query(ctx context.Context, db *conninfo.Reader, name, sql string, arguments facts) []facts {
	if db == nil {
		return nil
	}
	var args []any
	if arguments != nil {
		text, _ := json.Marshal(arguments) // if it fails, the server rejects the empty text
		args = append(args, string(text))
	}
	found, err := catalog.Values[facts](ctx, db, sql, args...)
	if err != nil {
		f.fail(name, err)
	}
	return found
}

func (f *finder) fail(name string, err error) {
	if text := fmt.Sprintf("check of %s: %v", name, err); !slices.Contains(f.list.Failed, text) {
		f.list.Failed = append(f.list.Failed, text)
	}
}

// add renders a finding. A template with empty output means that there is no problem.
func (f *finder) add(template string, l forecast.Limit, found facts) {
	if note := found.text("Note"); note != "" {
		f.list.Notes = append(f.list.Notes, oneLine(note))
		return
	}
	found["Limit"], found["At"] = l, f.At
	parts, err := render(template, found)
	if err != nil {
		f.fail(l.Kind, err)
	}
	if len(parts) != 3 {
		return
	}
	if strings.ContainsFunc(parts[2], controlsTerminal) {
		parts[2] = comment("No script is shown, because a name or definition in it contains terminal control characters.")
	}
	table, private := found["Table"].(float64)
	f.list.Findings = append(f.list.Findings, Finding{Severity: f.severity(l, found.text("Severity")), Kind: l.Kind,
		Object: l.Object, Early: l.P10, Median: l.P50, Summary: oneLine(parts[0]), Evidence: oneLine(parts[1]),
		Fix: parts[2], Limit: l, Table: uint32(table), Private: private || slices.Contains(privateKinds, l.Kind)})
}

func controlsTerminal(r rune) bool { return r == '\b' || r == 0x1b || r >= 0x80 && r <= 0x9f }

func (f *finder) within(date time.Time, ahead time.Duration) bool {
	return !date.IsZero() && date.Sub(f.At) <= ahead
}

// severity rates a finding by its dates. A distant median keeps an uncertain early date from being critical.
func (f *finder) severity(l forecast.Limit, given string) string {
	rank := 2
	switch {
	case l.P10.IsZero():
		return cmp.Or(given, Warning)
	case f.within(l.P10, 14*day), f.within(l.P10, 30*day) && f.within(l.P50, 90*day):
		rank = 0
	case f.within(l.P10, 180*day):
		rank = 1
	}
	return severities[max(rank, slices.Index(severities, given))]
}

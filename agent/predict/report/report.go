// Package report computes the findings of a database from one short visit, without an agent, and formats them for
// foreshadow report. It estimates each table's history from a sample of its blocks and from the statistics, and leaves
// the forecasts to package predict. It stores nothing, and only reads.
package report

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/predict"
	"foreshadow/agent/predict/findings"
	"foreshadow/agent/predict/sampler"
	"foreshadow/forecast"
	"foreshadow/forecast/chart"
	"foreshadow/forecast/series"
)

const day = 24 * time.Hour

//go:embed *.sql *.tmpl
var files embed.FS

func file(name string) string {
	text, _ := files.ReadFile(name) // if it is missing, the query fails
	return string(text)
}

// Options configures a report.
type Options struct {
	findings.Options
	DSN         string
	ReplicaDSNs []string
	DiskSize    float64 // 0 if unknown
	Previous    *Report // nil if there is none
}

// Report holds the findings of one database.
type Report struct {
	Database string `json:"database"`
	Version  string `json:"server_version"`
	Tables   int    `json:"tables"`
	Bytes    int64  `json:"bytes"`
	findings.List
	Overview
	History History `json:"history"`

	charts     map[string]chart.Lines
	unreadable bool // the role may not read some tables or sequences
}

// Read connects to a database and computes its report.
func Read(ctx context.Context, o Options) (*Report, error) {
	db, err := findings.Connect(ctx, o.DSN)
	if err != nil {
		return nil, err
	}
	defer db.Close()

	r := &Report{}
	const sql = "SELECT current_database(), split_part(current_setting('server_version'), ' ', 1), now()"
	if err := db.QueryRow(ctx, sql).Scan(&r.Database, &r.Version, &r.At); err != nil {
		return nil, fmt.Errorf("read the server's state: %w", err)
	}
	if err := r.startHistory(ctx, db, o); err != nil {
		return nil, err
	}
	for i, dsn := range o.ReplicaDSNs {
		replica, err := findings.Connect(ctx, dsn)
		if err != nil {
			return nil, fmt.Errorf("replica %d: %w", i+1, err)
		}
		defer replica.Close()
		if !isStandbyOf(ctx, replica, db) {
			return nil, fmt.Errorf("replica %d is not a standby of database %q", i+1, r.Database)
		}
		o.Replicas = append(o.Replicas, replica)
	}

	s := &survey{db: db, at: r.At.UTC(), series: map[string]forecast.Series{}, tables: map[uint32]*table{}}
	server := findings.ReadServer(ctx, db, &findings.List{}) // the checks record the same failures
	if server.Standby {
		s.notes = append(s.notes, "This server is a standby. Unused indexes, vacuum, statistics, foreign keys, "+
			"archiving and the transactions and slots of the primary can only be checked on the primary.")
	} else {
		s.statisticsDays = server.StatisticsSeconds / day.Seconds()
	}
	read, samples, failed := sampler.Once(ctx, db, s.at)
	for _, sample := range samples {
		s.set(sample.Series, sample.Value)
	}
	failed = append(failed, s.readTables(ctx), s.readDisk(ctx, o.DiskSize, &r.Disk), s.readPace(ctx))

	r.Tables = len(s.tables)
	for _, t := range s.tables {
		r.Bytes += int64(t.bytes)
	}
	visit := predict.Survey{At: s.at, Series: s.series, Rows: s, Sampler: read, History: r.History.Readings}
	result, err := visit.Findings(ctx, db, o.Options)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}

	r.List, r.charts = result.List, result.Charts
	r.readOverview(ctx, db, result, server.Major)
	r.Record("privileges", r.noteHidden(ctx, db))
	r.Notes = append(r.Notes, s.notes...)
	for _, err := range slices.DeleteFunc(failed, func(err error) bool { return err == nil }) {
		r.Failed = append(r.Failed, err.Error())
	}
	return r, nil
}

// Due reports whether a finding is critical without a date, or has its early date within a time.
func (r *Report) Due(within time.Duration) bool {
	return slices.ContainsFunc(r.Findings, func(f findings.Finding) bool {
		due := f.Due(r.At)
		return !due.IsZero() && due.Sub(r.At) <= within
	})
}

// Incomplete reports whether a check failed or the role may not read everything, so that a finding may be missing.
func (r *Report) Incomplete() bool { return r.unreadable || len(r.Failed) > 0 }

// Disk describes the data disk.
type Disk struct {
	Size          float64 `json:"size"`
	Used          float64 `json:"used"`
	Declared      bool    `json:"declared"` // the size was given, so Used is the sum of the contents
	UnknownGrowth float64 `json:"share_of_unknown_growth"`
	sampler.DiskContents
}

// readDisk derives the free space from the disk's size, if that was given. Otherwise the sampler has measured the disk
// of a local server.
func (s *survey) readDisk(ctx context.Context, size float64, d *Disk) (err error) {
	if size == 0 && s.value(series.HostDiskTotal.Name) == 0 {
		s.notes = append(s.notes, "The disk was not checked, because SQL does not show its size. Give --disk-size.")
		return nil
	}
	if d.DiskContents, err = sampler.ReadDiskContents(ctx, s.db); err != nil {
		return err
	}

	if d.Declared = size > 0; d.Declared {
		s.set(series.HostDiskTotal.Series(""), size)
		s.set(series.HostDiskFree.Series(""), max(0, size-d.Total()))
	}
	if d.Declared && len(d.Withheld) > 0 {
		s.notes = append(s.notes, "The disk is fuller than reported, because the role cannot measure all of its contents.")
	}
	d.Size = s.value(series.HostDiskTotal.Name)
	d.Used = d.Size - s.value(series.HostDiskFree.Name)
	return nil
}

// readPace measures how fast transaction IDs are used, if freezing is overdue. Statistics do not count them.
func (s *survey) readPace(ctx context.Context) error {
	before := s.value(series.LimitXIDAge.Name)
	if before <= s.value(series.LimitXIDFreeze.Name) {
		return nil
	}
	var age, seconds float64
	if err := s.db.QueryRow(ctx, "SELECT max(age(datfrozenxid))::float8, extract(epoch FROM clock_timestamp() - "+
		"$1::timestamptz)::float8 FROM pg_sleep(3), pg_database WHERE datallowconn", s.at).Scan(&age, &seconds); err != nil {
		return fmt.Errorf("measure the use of transaction IDs: %w", err)
	}
	s.set(series.LimitXIDAge.Series(""), age-(age-before)*3600/seconds, age)
	s.notes = append(s.notes, fmt.Sprintf("Any date of wraparound assumes the pace during this report: %.0f transactions "+
		"a second.", max(0, age-before)/seconds))
	return nil
}

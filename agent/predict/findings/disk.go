package findings

import (
	"context"
	"time"

	"foreshadow/forecast"
)

// tableSize includes a table's indexes and TOAST table.
type tableSize struct {
	Object string
	Bytes  float64
}

// largestTables returns the tables that take a twentieth of the data disk's used space. It needs no history.
func largestTables(ctx context.Context, f *finder, disk forecast.Limit) []*tableSize {
	tables, err := query[tableSize](ctx, f.db, script("disk_tables"), LockedTables(ctx, f.db, &f.list), disk.Current/20)
	f.list.Record("the largest tables", err)
	return tables
}

// mayFillUnnoticed reports whether the data disk is 80% full, and has more bytes of unknown growth than free ones.
func (f *finder) mayFillUnnoticed(l forecast.Limit) bool {
	return l.Kind == "disk" && l.Object == "host" && share(l) >= 0.8 && f.UnknownGrowth*l.Current > l.Max-l.Current
}

// explainDataDisk adds the disk's contents, and withdraws a distant date that ignores much of them.
func (p *plainLimit) explainDataDisk(ctx context.Context, f *finder, s *subject) {
	l := &s.Limit
	p.UnknownGrowth = f.UnknownGrowth
	if f.db != nil && f.DiskContents != nil {
		var err error
		p.Largest = largestTables(ctx, f, *l)
		p.Contents, err = f.DiskContents(ctx, f.db, l.Current)
		f.list.Record("the contents of the disk", err)
		s.privateEvidence = p.Contents
	}
	if !f.mayFillUnnoticed(*l) || f.within(l.P10, 30*day) && !l.P50.IsZero() {
		return
	}

	s.urgent = true
	p.KnownDate, p.Postponed = l.P50, time.Time{}
	l.P50, l.P90 = time.Time{}, time.Time{}
	if share(*l) >= 0.9 {
		l.P10 = f.At
	}
	if share(*l) < 0.95 {
		s.severity = Warning
	}
}

// logFiles is the output of the logging collector.
type logFiles struct {
	subject
	Bytes float64
}

func checkLogFiles(ctx context.Context, f *finder) error {
	// An absolute path may be on another disk. The setting is hidden from roles without pg_monitor.
	const sql = `SELECT current_setting('logging_collector')::bool AND has_function_privilege('pg_ls_logdir()', 'EXECUTE')
		AND EXISTS (SELECT FROM pg_settings WHERE name = 'log_directory' AND setting !~ '^(/|.:)')`
	var visible bool
	if err := f.db.QueryRow(ctx, sql).Scan(&visible); err != nil || !visible {
		f.list.gaps++ // not checked
		return err
	}

	tolerated := float64(50 << 30)
	if disk := f.disk("host"); disk.Max > 0 {
		tolerated = max(disk.Max/10, (disk.Max-disk.Current)/2)
	}
	logs, err := queryOne[logFiles](ctx, f.db, "SELECT json_build_object('Bytes', sum(size)) FROM pg_ls_logdir()")
	if err == nil && logs.Bytes > tolerated {
		f.add("log_files", logs, privateSubject("log_files", "server", Warning, 0))
	}
	return err
}

package findings

import (
	"context"

	"foreshadow/forecast/series"
	"foreshadow/sql/statement"
)

// scannedTable is a table that a busy statement may read from end to end.
type scannedTable struct {
	subject
	Object, Name          string
	Rows, Pages, RowsRead float64 // RowsRead counts sequential scans only
	CachePages            float64 // effective_cache_size
	Column                string  // the most selective column of the search; empty if none is selective
	Indexed               bool    // Column leads an index

	Statement     *busyStatement `json:"-"`
	OutgrowsCache bool           `json:"-"` // before it doubles
}

func checkScan(ctx context.Context, f *finder, s *busyStatement, relation int) error {
	const minPages, kind = 500, string(statement.GrowingWork)
	if s.TimeShare < 0.1 || s.Blocks < minPages {
		return nil
	}

	r := s.parsed.Relations[relation]
	tables, err := query[scannedTable](ctx, f.db, script("scans"), r.Schema, r.Name, s.searchedColumns(relation))
	for _, t := range tables {
		// The counters include calls from when the table was smaller, and from before an index was added.
		object := statementObject(t.Object, s.QueryID)
		readsAll := s.Blocks >= t.Pages/4 && t.RowsRead >= s.Calls*t.Rows/4
		if t.Pages < minPages || !readsAll || t.Indexed || s.Rows > t.Rows/100 || f.list.has(kind, object) {
			continue
		}

		growth := 2.0
		t.Statement, t.OutgrowsCache = s, t.Pages < t.CachePages && t.CachePages < growth*t.Pages
		if t.OutgrowsCache {
			growth = t.CachePages / t.Pages
		}
		about := privateSubject(kind, object, Info, 0)
		if s.Rate*s.Seconds >= 0.01 { // of one CPU
			about.severity = Warning
		}
		f.dateByGrowth(&about, t.Object, growth)
		f.add("scan", t, about)
	}
	return err
}

// dateByGrowth dates a subject by when a table has grown by a factor. A distant early date is left out, because it
// would make a present problem look harmless. Mere information is never due.
func (f *finder) dateByGrowth(s *subject, table string, factor float64) {
	if f.Reach == nil {
		return
	}
	rows := f.Reach(series.VolumeRows, table, 1).Current // the forecast's count can differ from the planner's
	reached := f.Reach(series.VolumeRows, table, factor*max(rows, 1))
	s.Limit.P50, s.Limit.P90 = reached.P50, reached.P90
	if s.severity != Info && f.within(reached.P10, 180*day) {
		s.Limit.P10 = reached.P10
	}
}

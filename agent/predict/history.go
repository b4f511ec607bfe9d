package predict

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/forecast/volume"
)

const (
	minRows     = 50 // per-row ratios are unreliable below this
	maxDays     = volume.History
	columnCheck = 6 * time.Hour // how long a choice of created-at column is cached
)

// tableCache caches per-table data between runs.
type tableCache struct {
	version  int32
	created  string // the created-at column, or ""
	chosenAt time.Time
	usesAt   time.Time // see reader.uses

	// A table is not scanned while its rows are unchanged, except once a day, because rows dated in the future age.
	revision  uint64
	changedAt time.Time // the last run that saw a new revision
	rows      int64
	start     time.Time
	counts    []float64 // rows by day of creation, from start
	countedAt time.Time

	changed, watched time.Duration // results of Ages
	agesAt           time.Time
}

func (r *reader) cacheFor(rel change.Relation) *tableCache {
	m := r.tables[rel.OID]
	if m == nil || m.version != rel.Version {
		m = &tableCache{version: rel.Version}
		r.tables[rel.OID] = m
	}
	return m
}

// due reports whether a result must be read again: it is at least an interval old, and the rows have changed since.
func (m *tableCache) due(readAt, now time.Time, interval time.Duration) bool {
	age := now.Sub(readAt)
	return age >= day || age < 0 || age >= interval && (m.revision == 0 || m.changedAt.After(readAt))
}

// count updates a table's cached row count and its counts by day of creation.
func (r *reader) count(ctx context.Context, rel change.Relation, partition bool, now time.Time) (m *tableCache, err error) {
	m = r.cacheFor(rel)
	if r.o.Revision != nil {
		if revision := r.o.Revision(rel.OID); revision != m.revision {
			m.revision, m.changedAt, m.countedAt = revision, now, time.Time{}
		}
	}
	if !m.due(m.countedAt, now, 0) && !m.due(m.chosenAt, now, columnCheck) {
		return m, nil
	}
	if m.rows, err = r.rows.RowCount(ctx, rel.OID); err == nil {
		m.start, m.counts, err = r.createdCounts(ctx, rel, partition, now)
	}
	if err == nil {
		m.countedAt = now
	}
	return m, err
}

// createdCounts returns row counts by day of creation, or nil if no column provides enough history. A partition's
// history may be short, because it is part of its table's.
func (r *reader) createdCounts(ctx context.Context, rel change.Relation, partition bool,
	now time.Time) (time.Time, []float64, error) {
	m := r.cacheFor(rel)
	if m.due(m.chosenAt, now, columnCheck) && m.rows < forecast.MinCreatedRows && !partition {
		m.created, m.chosenAt = "", now // no column can qualify, so the scan is skipped
	}
	if m.due(m.chosenAt, now, columnCheck) {
		columns, err := r.rows.TimeColumns(ctx, rel.OID)
		if err != nil {
			return time.Time{}, nil, err
		}
		relation := rel.Schema + "." + rel.Name
		name, long := forecast.CreatedColumn(r.o.markDeclared(relation, columns))
		if declared := r.o.declaredColumn(relation); declared != "" && declared != name && m.rows > 0 {
			r.o.Log.Warn("ignoring a column of forecast.creation-times that is missing or holds no past times",
				"table", relation, "column", declared)
		}
		m.created, m.chosenAt = name, now
		if !long && !partition {
			m.created = ""
		}
	}
	if m.created == "" {
		return time.Time{}, nil, nil
	}
	return r.rows.DailyCounts(ctx, rel.OID, m.created)
}

// declaredColumn returns the column that Created names for a table or a table of which it is a partition, or "".
func (o *Options) declaredColumn(relation string) string {
	for _, name := range o.Created {
		dot := strings.LastIndexByte(name, '.')
		table := name[:max(dot, 0)]
		if table == relation || slices.Contains(o.Partitions(), forecast.Reference{Child: relation, Parent: table}) {
			return name[dot+1:]
		}
	}
	return ""
}

// markDeclared returns a table's time columns, with the declared one marked.
func (o *Options) markDeclared(relation string, columns []forecast.TimeColumn) []forecast.TimeColumn {
	declared := o.declaredColumn(relation)
	columns = slices.Clone(columns)
	for i := range columns {
		columns[i].Declared = columns[i].Name == declared
	}
	return columns
}

// cumulate converts counts by day of creation to daily row counts up to now, each at the current time of day. It works
// backward from the current count. Rows without a creation time are distributed proportionally.
func cumulate(s forecast.Series, start time.Time, counts []float64, rows float64, now time.Time) forecast.Series {
	today := now.Truncate(day)
	n := int(today.Sub(start.Truncate(day)) / day)
	if n < 0 || len(counts) == 0 {
		return s
	}

	days := make([]float64, n+1)
	var total float64
	for i, c := range counts {
		if i < len(days) {
			days[i] = c
			total += c
		}
	}
	if total == 0 {
		return s
	}

	scale := rows / total
	passed := float64(now.Sub(today)) / float64(day)
	values := make([]float64, n+1)
	level := rows
	for i := n; i >= 0; i-- {
		values[i] = max(level, 0)
		if i == n {
			level -= scale * days[i] // all of today's rows were created before now
		} else {
			level -= scale * passed * days[i]
		}
		if i > 0 {
			level -= scale * (1 - passed) * days[i-1]
		}
	}
	return until(now, s, values)
}

// until returns s with values as its daily history, ending now.
func until(now time.Time, s forecast.Series, values []float64) forecast.Series {
	values = values[max(0, len(values)-maxDays):]
	s.Start, s.Step, s.Values = now.Add(-time.Duration(len(values)-1)*day), day, values
	return s
}

// overlay replaces the history derived from creation times with measured values from the first measured day on, and
// shifts the older part to meet them. Without a derived history, the result has only the measured values.
func overlay(s, stored forecast.Series, rows float64, now time.Time) forecast.Series {
	today := now.Truncate(day)
	first := slices.IndexFunc(stored.Values, measured)
	past := int(today.Sub(stored.Start.Truncate(day)) / day) // index of today in stored
	if first < 0 || past <= first {
		if len(s.Values) == 0 {
			return until(now, s, []float64{rows})
		}
		return s
	}

	passed := float64(now.Sub(today)) / float64(day)
	recent := slices.Repeat([]float64{math.NaN()}, past-first+1)
	for i := range min(len(stored.Values)-first, past-first) {
		v := stored.Values[first+i]
		if before := stored.Values[max(first+i-1, first)]; measured(v) && measured(before) {
			v = before + passed*(v-before) // interpolated to this time of day
		}
		recent[i] = v
	}

	recent[past-first] = rows
	older := slices.Clone(s.Values[:max(0, len(s.Values)-len(recent))])
	for i := range older { // in this order of operations, rounding cannot introduce a decrease
		older[i] = max(0, recent[0]-(s.Values[len(older)]-older[i]))
	}
	return until(now, s, append(older, recent...))
}

// unstored returns the days of the derived history that are not stored yet.
func (s samples) unstored(t table) []forecast.Sample {
	created := series.VolumeRowsCreated.Series(t.relation)
	stored := s.series[created.ID]
	created.Source = "created_at"
	var out []forecast.Sample
	for i, v := range t.history.Values {
		at := t.history.Start.Add(time.Duration(i) * day)
		if len(stored.Values) == 0 || !at.Truncate(day).Before(stored.End()) {
			out = append(out, forecast.Sample{Series: created, At: at, Value: v})
		}
	}
	return out
}

package report

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/quote"
)

// survey holds what is known about a database. It implements predict.Rows.
type survey struct {
	db             *conninfo.Reader
	at             time.Time
	statisticsDays float64
	series         map[string]forecast.Series
	tables         map[uint32]*table
	notes          []string
}

// table is a row of tables.sql, with the result of sampling.
type table struct {
	OID                 uint32
	Schema, Name, Root  string
	Partition, Readable bool

	bytes, rows float64
	keyShare    float64 // the largest used fraction of a key's range, if it is at least urgentShare
	columns     []change.Column
	unsampled   []change.Column
	times       []forecast.TimeColumn
	quantiles   map[string][]float64 // by column; times are in seconds since 1970
}

func (t *table) label() string { return t.Schema + "." + t.Name }

// set stores a series whose last value is the current one.
func (s *survey) set(one forecast.Series, values ...float64) {
	one.Start, one.Values = s.at.Truncate(one.Step).Add(-time.Duration(len(values)-1)*one.Step), values
	s.series[one.ID] = one
}

// value returns the current value of a series, or 0.
func (s *survey) value(id string) float64 {
	if values := s.series[id].Values; len(values) > 0 {
		return values[len(values)-1]
	}
	return 0
}

// Sampling reads totalBlocks in all, divided among the tables by size, but within the bounds for one table. Tables with
// a key that has used urgentShare of its range come first and get the maximum.
const (
	totalBlocks          = 8000
	minBlocks, maxBlocks = 24, 400
	urgentShare          = 0.01
	samplingTime         = 25 * time.Second
)

func (s *survey) readTables(ctx context.Context) error {
	all, err := catalog.Rows[table](ctx, s.db, file("tables.sql"))
	if err != nil {
		return fmt.Errorf("list tables: %w", err)
	}

	total := 1.0
	for i := range all {
		t := &all[i]
		t.rows = s.value(series.VolumeLiveRows.Of(t.label()))
		for _, m := range []series.Measure{series.VolumeHeapBytes, series.VolumeIndexBytes, series.VolumeToastBytes} {
			t.bytes += s.value(m.Of(t.label()))
		}
		s.tables[t.OID], total = t, total+t.bytes
	}
	if err := s.readColumns(ctx); err != nil {
		return fmt.Errorf("list columns: %w", err)
	}

	deadline, skipped, unknown := time.Now().Add(samplingTime), 0, 0.0
	for _, t := range slices.SortedFunc(maps.Values(s.tables), func(a, b *table) int {
		return cmp.Or(cmp.Compare(b.keyShare, a.keyShare), cmp.Compare(b.bytes, a.bytes))
	}) {
		blocks := min(max(int(totalBlocks*t.bytes/total), minBlocks), maxBlocks)
		if t.keyShare > 0 {
			blocks = maxBlocks
		}
		if t.Readable && s.value(series.VolumeHeapBytes.Of(t.label())) > 0 &&
			(time.Now().After(deadline) || s.sample(ctx, t, blocks) != nil) {
			skipped++
		}
		if name, long := forecast.CreatedColumn(t.times); !long && (name == "" || !t.Partition) && !s.extrapolate(t) {
			unknown += t.bytes
		}
	}

	if skipped > 0 {
		s.notes = append(s.notes, fmt.Sprintf("Tables that could not be sampled in time: %d.", skipped))
	}
	if unknown > max(total/5, 16<<20) {
		s.notes = append(s.notes, fmt.Sprintf("Tables with %.0f%% of the data have neither two weeks of creation times nor "+
			"usable statistics, so their growth is unknown or taken from the tables that they reference. A running agent "+
			"would measure it.", 100*unknown/total))
	}
	return nil
}

// readColumns finds each table's keys, and the columns that could hold its creation times.
func (s *survey) readColumns(ctx context.Context) error {
	columns, err := catalog.Attributes(ctx, s.db, slices.Collect(maps.Keys(s.tables)))
	for _, c := range columns {
		t := s.tables[c.Relation]
		last, limit := s.value(series.KeyLast.Of(t.Root+"."+c.Name)), s.value(series.KeyMax.Of(t.Root+"."+c.Name))
		if limit != 0 && last/limit >= urgentShare {
			t.keyShare = max(t.keyShare, last/limit)
		}
		named, _ := forecast.CreatedColumn([]forecast.TimeColumn{{Name: c.Name, Rows: 1, KeyOrder: 1}})
		number := c.TypeOID == pgtype.Int4OID || c.TypeOID == pgtype.Int8OID
		if limit != 0 || named != "" && (timed(c.TypeOID) || number && forecast.NamesTime(c.Name)) {
			t.columns = append(t.columns, change.Column{Name: c.Name, TypeOID: c.TypeOID, Key: limit != 0})
		} else {
			t.unsampled = append(t.unsampled, change.Column{Name: c.Name, TypeOID: c.TypeOID})
		}
	}
	return err
}

func timed(typ uint32) bool {
	return typ == pgtype.DateOID || typ == pgtype.TimestampOID || typ == pgtype.TimestamptzOID
}

// sample reads the distribution of a table's keys and times from some of its blocks.
func (s *survey) sample(ctx context.Context, t *table, blocks int) error {
	if len(t.columns) == 0 {
		return nil
	}
	list := quote.List(t.columns, func(c change.Column) string {
		if timed(c.TypeOID) {
			return "date_part('epoch', t." + quote.Ident(c.Name) + ")"
		}
		return "t." + quote.Ident(c.Name) + "::float8"
	})

	key := "0"
	if i := slices.IndexFunc(t.columns, func(c change.Column) bool { return c.Key }); i >= 0 {
		key = "t." + quote.Ident(t.columns[i].Name)
	}

	name := quote.Qualified(t.Schema, t.Name)
	found, err := catalog.Rows[struct {
		Rows, Nulls, KeyOrder, RowOrder float64
		Quantiles                       []float64
	}](ctx, s.db, fmt.Sprintf(file("sample.sql"), list, name, key), name, blocks)
	t.quantiles = map[string][]float64{}
	for i, f := range found {
		c, q := t.columns[i], slices.DeleteFunc(f.Quantiles, func(v float64) bool { return !forecast.Finite(v) })
		if t.rows < f.Rows/2 { // the statistics have been reset, or are missing
			t.rows = f.Rows
		}
		t.quantiles[c.Name] = q
		if len(q) < 2 || !timed(c.TypeOID) && forecast.Ticks(q[0], q[len(q)-1]) == 0 || c.Key {
			continue
		}

		days, future := map[int64]bool{}, 0.0
		for k := range q {
			if !timed(c.TypeOID) {
				q[k] /= float64(forecast.Ticks(q[len(q)-1], q[len(q)-1]))
			}
			days[int64(q[k]/86400)] = true
			if q[k] > float64(s.at.Add(day).Unix()) && k < len(q)-1 {
				future++
			}
		}
		t.times = append(t.times, forecast.TimeColumn{Name: c.Name, Rows: int64(t.rows), Nulls: int64(f.Nulls * t.rows),
			Future: int64(future / float64(len(q)) * t.rows), Days: int64(len(days)), First: time.Unix(int64(q[0]), 0),
			Last: time.Unix(int64(q[len(q)-1]), 0), KeyOrder: f.KeyOrder, RowOrder: f.RowOrder})
	}
	return err
}

// extrapolate gives a table and its keys a linear history at the mean rate of the statistics, and reports whether it
// could. If the statistics count nearly all rows, these may come from a restore, unless the period is long.
func (s *survey) extrapolate(t *table) bool {
	inserted, deleted := s.value(series.VolumeRowsInserted.Of(t.label())), s.value(series.VolumeRowsDeleted.Of(t.label()))
	loaded := inserted > 0 && inserted-deleted >= 0.9*t.rows && deleted < inserted/2
	if s.statisticsDays < 7 || loaded && s.statisticsDays < 180 {
		return false
	}
	line := func(one forecast.Series, now, gain float64) {
		values := make([]float64, 28)
		for i := range values {
			values[i] = max(0, now-gain/s.statisticsDays*float64(len(values)-1-i))
		}
		s.set(one, values...)
	}

	remaining := min(max(0, inserted-deleted), t.rows) // TRUNCATE counts no deletions
	gain := remaining
	if s.hasOnlyRecentRows(t) && deleted >= inserted/2 {
		gain = 0
	}
	line(series.VolumeRows.Series(t.label()), t.rows, gain)
	for _, c := range t.columns {
		if key := series.KeyLast.Series(t.label() + "." + c.Name); s.value(key.ID) > 0 {
			line(key, s.value(key.ID), max(inserted, remaining*t.keysPerRow(c.Name)))
		}
	}
	return true
}

// keysPerRow returns the usual distance between the larger half of a key's values. Upserts and failed inserts raise it
// above 1, whereas a single move of the sequence does not.
func (t *table) keysPerRow(column string) float64 {
	quantiles := t.quantiles[column]
	var gaps []float64
	for i := len(quantiles)/2 + 1; i < len(quantiles); i++ {
		gaps = append(gaps, quantiles[i]-quantiles[i-1])
	}
	if len(gaps) == 0 || t.rows < float64(len(quantiles)) {
		return 1
	}
	return forecast.Median(gaps) * float64(len(quantiles)-1) / t.rows
}

// hasOnlyRecentRows reports whether all sampled times lie in the second half of the statistics' period, as after a purge.
func (s *survey) hasOnlyRecentRows(t *table) bool {
	middle := s.at.Add(-time.Duration(s.statisticsDays / 2 * float64(day)))
	return len(t.times) > 0 && !slices.ContainsFunc(t.times, func(c forecast.TimeColumn) bool { return c.First.Before(middle) })
}

// Relations returns the tables with their columns.
func (s *survey) Relations(context.Context) (all []change.Relation, _ error) {
	for _, t := range s.tables {
		all = append(all, change.Relation{OID: t.OID, Schema: t.Schema, Name: t.Name,
			Columns: slices.Concat(t.columns, t.unsampled)})
	}
	return all, nil
}

// RowCount returns an estimate.
func (s *survey) RowCount(_ context.Context, oid uint32) (int64, error) {
	return int64(s.tables[oid].rows), nil
}

// TimeColumns returns estimates from the sample.
func (s *survey) TimeColumns(_ context.Context, oid uint32) ([]forecast.TimeColumn, error) {
	return s.tables[oid].times, nil
}

// maxHistory bounds a history, since placeholder dates can lie centuries in the past.
const maxHistory = 20 * 365 * day

// ranks returns the fraction of rows that existed at the end of each day, interpolated between the quantiles.
func (s *survey) ranks(q []float64) (start time.Time, ranks []float64) {
	start = time.Unix(int64(max(q[0], float64(s.at.Add(-maxHistory).Unix()))), 0).UTC().Truncate(day)
	for at := start; at.Before(s.at); at = at.Add(day) {
		end := float64(at.Add(day).Unix())
		i, _ := slices.BinarySearch(q, end)
		if i == 0 || i == len(q) {
			return start, append(ranks, float64(i/len(q)))
		}
		ranks = append(ranks, (float64(i-1)+(end-q[i-1])/(q[i]-q[i-1]))/float64(len(q)-1))
	}
	return start, ranks
}

// DailyCounts distributes a table's rows over the days, according to the sample.
func (s *survey) DailyCounts(_ context.Context, oid uint32, column string) (time.Time, []float64, error) {
	t := s.tables[oid]
	start, counts := s.ranks(t.quantiles[column])
	before := 0.0
	for i, rank := range counts {
		counts[i], before = (rank-before)*t.rows, rank
	}
	return start, counts, nil
}

// ColumnUses returns the history of keys, assuming that they rise with the creation time. A sample cannot show the
// extremes of other columns.
func (s *survey) ColumnUses(_ context.Context, oid uint32, wanted []forecast.ColumnRequest,
	created string) (out []forecast.ColumnUse, _ error) {
	t := s.tables[oid]
	for _, w := range wanted {
		u, keys := forecast.ColumnUse{ColumnRequest: w, Min: math.NaN(), Max: math.NaN()}, t.quantiles[w.Name]
		if s.value(series.KeyLast.Of(t.Root+"."+w.Name)) != 0 && len(keys) > 1 && !w.OnlyNulls {
			u.Min, u.Max = keys[0], keys[len(keys)-1]
		}
		if forecast.Finite(u.Max) && created != "" {
			u.Start, u.Daily = s.ranks(t.quantiles[created])
			for i, rank := range u.Daily {
				u.Daily[i] = forecast.QuantileOfSorted(keys, rank)
			}
		}
		out = append(out, u)
	}
	return out, nil
}

package predict

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/sqlerr"
)

// VolumesFrom returns the volumes that a run at an earlier time, the cut, would have forecast for a horizon. With
// measured, it uses the series that were stored until the cut; otherwise only the creation times of the rows that
// exist now. rows has each table's rows at the cut, by "schema.table". If it is nil, they are estimated, and a table
// without any history counts with the rows that it has now.
func (r *Runner) VolumesFrom(ctx context.Context, cut, horizon time.Time, measured bool,
	rows map[string]int64) ([]forecast.TableVolume, error) {
	last, err := r.latest(ctx)
	if err != nil {
		return nil, err
	}
	if err := checkHorizon(horizon.Sub(cut)); err != nil {
		return nil, err
	}

	store := &cutStore{Store: r.o.Store, o: &r.o, known: samples{at: cut.UTC()}, rows: rows, names: map[uint32]string{}}
	if measured {
		store.known = last.in.samples.before(cut.UTC())
		store.known.prependCreated()
	}

	o := r.o
	o.Store, o.Events, o.Clock = store, "", func() time.Time { return cut }
	in, err := newReader(&o, store).gather(ctx, r.Params())
	if err != nil {
		return nil, fmt.Errorf("read the history until %s: %w", cut.Format(time.RFC3339), err)
	}
	if !slices.ContainsFunc(in.volumes.tables, func(t table) bool { return t.hasHistory() }) {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "the history is too short for a backtest from %s", cut.Format(time.DateOnly)).
			WithDetail("No table has %d days of measured row counts or of creation times before that day.", minDays).
			WithHint("Choose a shorter horizon, or wait until the agent has measured for longer.")
	}
	return in.volumes.ahead(ctx, horizon.Sub(cut))
}

// prependCreated extends each table's measured row counts backward with the stored history derived from creation times.
// Unlike a fresh derivation, that history includes rows deleted after the cut.
func (s samples) prependCreated() {
	for _, id := range s.ids() {
		measure, table, _ := series.Parse(id)
		rows, created := s.series[series.VolumeRows.Of(table)], s.series[id]
		if measure != series.VolumeRowsCreated || len(rows.Values) == 0 || !created.Start.Before(rows.Start) {
			continue
		}
		older := slices.Repeat([]float64{math.NaN()}, int(rows.Start.Sub(created.Start)/day))
		copy(older, created.Values)
		rows.Start, rows.Values = rows.Start.Add(-time.Duration(len(older))*day), append(older, rows.Values...)
		s.series[rows.ID] = rows
	}
}

// cutStore is a Store that shows only the data known at a cut, and discards writes.
type cutStore struct {
	Store
	o     *Options
	known samples // samples up to the cut
	rows  map[string]int64
	names map[uint32]string
}

func (s *cutStore) Relations(ctx context.Context) ([]change.Relation, error) {
	relations, err := s.Store.Relations(ctx)
	for _, rel := range relations {
		s.names[rel.OID] = rel.Schema + "." + rel.Name
	}
	return relations, err
}

func (s *cutStore) Series(context.Context, forecast.SeriesFilter) ([]forecast.Series, error) {
	return slices.Collect(maps.Values(s.known.series)), nil
}

// TimeColumns returns none for a table whose rows were measured, because its series is the complete history.
func (s *cutStore) TimeColumns(ctx context.Context, oid uint32) ([]forecast.TimeColumn, error) {
	if _, ok := s.known.last(series.VolumeRows.Of(s.names[oid])); ok {
		return nil, nil
	}
	return s.Store.TimeColumns(ctx, oid)
}

// DailyCounts ends at the cut. The count of the cut's own day includes later rows, so it is estimated from the day before.
func (s *cutStore) DailyCounts(ctx context.Context, oid uint32, column string) (time.Time, []float64, error) {
	start, counts, err := s.Store.DailyCounts(ctx, oid, column)
	midnight := s.known.at.Truncate(day)
	days := int(midnight.Sub(start.Truncate(day)) / day)
	if err != nil || len(counts) == 0 || days <= 0 {
		return start, nil, err
	}
	before := make([]float64, days, days+1)
	copy(before, counts)
	return start, append(before, before[days-1]*float64(s.known.at.Sub(midnight))/float64(day)), nil
}

func (s *cutStore) RowCount(ctx context.Context, oid uint32) (int64, error) {
	if s.rows != nil {
		return s.rows[s.names[oid]], nil
	}
	if rows, ok := s.known.last(series.VolumeRows.Of(s.names[oid])); ok {
		return int64(rows), nil
	}
	columns, err := s.TimeColumns(ctx, oid)
	if err != nil {
		return 0, err
	}
	created, _ := forecast.CreatedColumn(s.o.markDeclared(s.names[oid], columns))
	if created == "" {
		return s.Store.RowCount(ctx, oid)
	}
	_, counts, err := s.DailyCounts(ctx, oid, created)
	var rows float64
	for _, n := range counts {
		rows += n
	}
	return int64(rows), err
}

func (*cutStore) ColumnUses(context.Context, uint32, []forecast.ColumnRequest, string) ([]forecast.ColumnUse, error) {
	return nil, nil
}

func (*cutStore) SchemaEvents(context.Context) ([]forecast.SchemaEvent, error) { return nil, nil }

func (*cutStore) AppendSchemaEvents(context.Context, []forecast.SchemaEvent) (int, error) {
	return 0, nil
}

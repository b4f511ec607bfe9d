package orchestrator

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/build/seed"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// addLastWeek sets the part of each table's growth that the median forecast expects in the week before the horizon.
func addLastWeek(ctx context.Context, p Predictor, state forecast.PredictedState, now time.Time, growth []TableGrowth) error {
	const week = 7 * 24 * time.Hour
	if state.Horizon.Sub(now) < 2*week {
		return nil
	}
	earlier, err := p.PredictedState(ctx, state.Horizon.Add(-week))
	if err != nil || earlier.RunID != state.RunID {
		return err
	}
	before, shares := map[string]float64{}, map[string]float64{}
	for _, v := range earlier.ProjectedDataVolume {
		before[v.Relation] = v.Rows.P50
	}
	for _, v := range state.ProjectedDataVolume {
		if added := v.Rows.P50 - v.RowsNow; added >= 1 {
			shares[v.Relation] = math.Round(1e5*min(max(v.Rows.P50-before[v.Relation], 0)/added, 1)) / 1e5
		}
	}
	for i := range growth {
		growth[i].LastWeek = shares[growth[i].Relation]
	}
	return nil
}

// lastWeekRows returns the number of rows that each table gains in the week before the horizon.
func lastWeekRows(growth []TableGrowth) map[string]int64 {
	rows := map[string]int64{}
	for _, g := range growth {
		rows[g.Relation] = roundCount(g.LastWeek * float64(g.Rows-g.RowsNow))
	}
	return rows
}

// measurements holds what a build needs to know about the primary besides its schema and rows; see seed.Options.
type measurements struct {
	counters map[string]int64
	deleted  map[string]float64
	storage  map[string]seed.Storage
}

// startMeasurements reads the measurements in the background, while the build restores the schema.
func (b *build) startMeasurements(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	b.measurements = sync.OnceValues(func() (measurements, error) { return b.readMeasurements(ctx) })

	var reader sync.WaitGroup
	reader.Go(func() { _, _ = b.measurements() })
	return func() {
		cancel()
		reader.Wait()
	}
}

func (b *build) readMeasurements(ctx context.Context) (m measurements, err error) {
	source, err := b.opts.Source(b.config.Source)
	if err != nil {
		return m, err
	}
	var until time.Time
	if b.config.Backtest != nil {
		until = b.config.Backtest.Cut
	}

	if m.counters, err = lastValues(ctx, source.Store, series.KeyLast, until); err != nil {
		return m, err
	}
	if m.deleted, err = deletedShares(ctx, source.Store, until); err != nil {
		return m, err
	}
	m.storage, err = b.storage(ctx, source)
	return m, err
}

// storage returns the storage density of the primary's tables and indexes, from the statistics that plan-only instances
// also use. Without these statistics, the instance is built without bloat.
func (b *build) storage(ctx context.Context, source Source) (map[string]seed.Storage, error) {
	if source.Statistics == nil || b.config.Backtest != nil { // a backtest must not know today's statistics
		return nil, nil
	}
	statistics, err := source.Statistics(ctx)
	if err != nil {
		b.opts.Log.Warn("the instance is built without the primary's free space and dead rows", "error", err)
		return nil, ctx.Err()
	}

	dead, err := lastValues(ctx, source.Store, series.VolumeDeadRows, time.Time{})
	out := map[string]seed.Storage{}
	for i := range statistics.Tables {
		t := &statistics.Tables[i]
		if t.Size.Rows < 1 || t.Size.Pages == 0 {
			continue
		}
		s := seed.Storage{RowsPerPage: t.Size.Rows / float64(t.Size.Pages), IndexBloat: map[string]float64{},
			DeadShare: float64(dead[t.Relation()]) / t.Size.Rows}
		for _, c := range t.Columns {
			if c.Correlation != nil && *c.Correlation > max(0.9, s.Correlation) && c.NullFraction < 0.01 &&
				(c.Distinct < 0 || c.Distinct > 100) {
				s.Order, s.Correlation = c.Name, *c.Correlation
			}
		}

		for j := range t.Indexes {
			if len(t.Columns) > 0 { // the size of a new index cannot be estimated before the first ANALYZE
				s.IndexBloat[t.Indexes[j].Name] = t.Bloat(&t.Indexes[j])
			}
		}
		out[t.Relation()] = s
	}
	return out, err
}

// deletedShares returns the share of each table's inserted rows that the primary's statistics count as deleted.
func deletedShares(ctx context.Context, store Store, until time.Time) (map[string]float64, error) {
	const enough = 1000 // inserted rows
	inserted, err := lastValues(ctx, store, series.VolumeRowsInserted, until)
	if err != nil {
		return nil, err
	}
	deleted, err := lastValues(ctx, store, series.VolumeRowsDeleted, until)
	out := map[string]float64{}
	for table, n := range inserted {
		if n >= enough {
			out[table] = float64(deleted[table]) / float64(n)
		}
	}
	return out, err
}

// lastValues returns the latest measurement of each object. Unless until is zero, it ignores intervals that end after
// until.
func lastValues(ctx context.Context, store Store, measure series.Measure, until time.Time) (map[string]int64, error) {
	stored, err := store.Series(ctx, forecast.SeriesFilter{Kind: measure.Kind})
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", measure.Text, err)
	}
	out := map[string]int64{}
	for _, s := range stored {
		if s.Measure != measure.Measure {
			continue
		}
		for i, v := range s.Values {
			later := !until.IsZero() && s.Start.Add(time.Duration(i+1)*s.Step).After(until)
			if !later && !math.IsNaN(v) && math.Abs(v) < 1<<62 {
				out[s.Object] = int64(v)
			}
		}
	}
	return out, nil
}

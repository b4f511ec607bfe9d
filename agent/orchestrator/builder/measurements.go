package builder

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// measurements holds what a build needs to know about the primary besides its schema and rows; see seed.Options.
type measurements struct {
	counters map[string]int64
	deleted  map[string]float64
	storage  map[string]seed.Storage

	maintained []seed.Maintenance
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
	source, err := b.Sources(b.Config.Source)
	if err != nil {
		return m, err
	}
	var until time.Time
	if b.Config.Backtest != nil {
		until = b.Config.Backtest.Cut
	}

	if m.counters, err = lastValues(ctx, source.Store, series.KeyLast, until); err != nil {
		return m, err
	}
	if m.deleted, err = DeletedShares(ctx, source.Store, until); err != nil {
		return m, err
	}
	if m.maintained, err = b.maintainedPartitions(ctx, source); err != nil {
		return m, err
	}
	m.storage, err = b.storage(ctx, source)
	return m, err
}

// storage returns the storage density of the primary's tables and indexes, from the statistics that plan-only instances
// also use. Without these statistics, the instance is built without bloat.
func (b *build) storage(ctx context.Context, source plan.Source) (map[string]seed.Storage, error) {
	if source.Statistics == nil || b.Config.Backtest != nil { // a backtest must not know today's statistics
		return nil, nil
	}
	statistics, err := source.Statistics(ctx)
	if err != nil {
		b.Log.Warn("the instance is built without the primary's free space and dead rows", "error", err)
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
			isBestOrdered := c.Correlation != nil && *c.Correlation > max(0.9, s.Correlation)
			hasManyValues := c.Distinct < 0 || c.Distinct > 100
			if isBestOrdered && hasManyValues && c.NullFraction < 0.01 {
				s.Order = c.Name
				s.Correlation = *c.Correlation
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

// DeletedShares returns the share of each table's inserted rows that the primary's statistics count as deleted.
func DeletedShares(ctx context.Context, store plan.Store, until time.Time) (map[string]float64, error) {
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
func lastValues(ctx context.Context, store plan.Store, measure series.Measure, until time.Time) (map[string]int64, error) {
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

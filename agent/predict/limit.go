package predict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"foreshadow/forecast"
	"foreshadow/forecast/chart"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
	"foreshadow/forecast/volume"
)

// noteShortHistory is the note for a limit whose history is too short.
const noteShortHistory = "too little history to say when"

// bounds forecasts when keys, partitions, columns, tables, disks, CPU, memory, connections and transaction IDs run out.
type bounds struct {
	samples samples
	p       Params
	volumes *volumes
	days    int // horizon
	origins int // of the backtest at the date of a limit
	found   []forecast.Limit
	charts  map[string]chart.Lines // if not nil, receives a chart of each limit with a date, by object

	// The remaining fields are set when forecasting as of a past day.
	back  int // days to cut from histories, for a day before the first run
	ahead int // skip limits unreachable within this many days; 0 skips none
}

func (in *inputs) bounds() *bounds {
	return &bounds{samples: in.samples, p: in.p, volumes: &in.volumes, days: int(in.p.LimitHorizon / day),
		origins: in.p.Origins}
}

// find returns the limits of the group that includes kind, or all limits if kind is empty, soonest first. loads are
// the run's load forecasts.
func (b *bounds) find(ctx context.Context, kind string, loads []forecast.Result) ([]forecast.Limit, error) {
	for _, part := range []struct {
		what  string
		kinds []string
		find  func() error
	}{
		{"keys", []string{"integer_key", "sequence", "partition_range"}, func() error { return b.keys(ctx) }},
		{"columns", forecast.ColumnLimits, func() error { return b.columns(ctx) }},
		{"sizes", []string{"table_size", "toast_size", "toast_values"}, b.sizes},
		{"disks", []string{"disk"}, func() error { return errors.Join(b.disk(), b.otherDisks()) }},
		{"host", []string{"connections", "cpu", "memory"}, func() error { return b.busiest(loads) }},
		{"wraparounds", []string{"transaction_ids", "multixacts"}, b.wraparounds},
	} {
		if kind != "" && !slices.Contains(part.kinds, kind) {
			continue
		}
		if err := part.find(); err != nil {
			return nil, fmt.Errorf("forecast %s: %w", part.what, err)
		}
	}
	slices.SortStableFunc(b.found, func(a, b forecast.Limit) int { return forecast.CompareDates(a.P50, b.P50) })
	return b.found, nil
}

func (b *bounds) keys(ctx context.Context) error {
	for _, id := range b.samples.ids() {
		if err := ctx.Err(); err != nil {
			return err
		}
		measure, object, _ := series.Parse(id)
		var err error
		switch measure {
		case series.KeyLast:
			err = b.ownKey(object)
		case series.KeyPartitionUntil:
			b.timePartition(id, object, forecast.UnitTimestamp, 1)
		case series.KeyPartitionEnd:
			err = b.keyPartition(object)
		}
		if err != nil {
			return fmt.Errorf("forecast key %s: %w", object, err)
		}
	}
	return nil
}

// reach forecasts when a series will reach a maximum. With fewer than minDays known values, it reports only the current
// value.
func (b *bounds) reach(ask limits.Resource, s forecast.Series, known int, now float64) (forecast.Limit, error) {
	known, s.Values = known-b.back, s.Values[:max(len(s.Values)-b.back, 0)]
	if known < minDays {
		return forecast.Limit{Kind: ask.Kind, Object: ask.Object, Unit: ask.Unit, Current: now, Max: ask.Max,
			Note: noteShortHistory}, nil
	}
	if last := lastKnown(s.Values); b.ahead > 0 && last+float64(b.ahead)*steepest(s.Values) < ask.Max {
		return forecast.Limit{Kind: ask.Kind, Object: ask.Object, Unit: ask.Unit, Current: last, Max: ask.Max,
			Note: limits.NoneInSight}, nil
	}

	fan, err := b.p.grow(s, b.days)
	if err != nil {
		return forecast.Limit{}, err
	}

	l := limits.Reach(ask, s, fan)
	if date := cmp.Or(l.P50, l.P10); date.After(fan.To) && b.origins >= 0 {
		options := volume.Options{Level: volumeLevel, Origins: b.origins, Tested: wholeDays(date.Sub(fan.To))}
		if fan, err = volume.Forecast(s, b.days, options); err != nil {
			return l, err
		}
		l = limits.Reach(ask, s, fan)
	}
	if b.charts != nil && !l.P10.IsZero() {
		b.charts[ask.Object] = lines(s, fan, cmp.Or(l.P50, l.P10))
	}
	return l, nil
}

// lastKnown returns the last value that is not a gap, or NaN.
func lastKnown(values []float64) float64 {
	for _, v := range slices.Backward(values) {
		if measured(v) {
			return v
		}
	}
	return math.NaN()
}

// steepest returns twice the largest growth in one step, to allow for a rising rate. Backtests of conditions skip
// series that cannot reach their limit at that rate.
func steepest(values []float64) (most float64) {
	values = known(values)
	for i := 1; i < len(values); i++ {
		most = max(most, values[i]-values[i-1])
	}
	return 2 * most
}

// lift shifts all values by the same amount so that none is negative, as the volume model requires. It returns the
// shift.
func lift(lists ...[]float64) float64 {
	least := 0.0
	for _, v := range slices.Concat(lists...) {
		if measured(v) {
			least = min(least, v)
		}
	}
	for _, values := range lists {
		for i := range values {
			values[i] -= least
		}
	}
	return -least
}

const meetsKeys = "then it meets keys that exist"

// nearlyUsed is the fraction of its range from which a key gets a warning even without a history.
const nearlyUsed = 0.8

// ownKey forecasts when a key will reach the end of its range, or the next value that a row already uses.
func (b *bounds) ownKey(object string) error {
	last, known := b.samples.recent(series.KeyLast.Of(object))
	ceiling, bounded := b.samples.last(series.KeyMax.Of(object))
	if !known || !bounded {
		return nil
	}

	toward := 1.0
	if ceiling < last {
		toward = -1
	}
	taken, meets := b.samples.recent(series.KeyTaken.Of(object))
	if meets = meets && toward*(taken-last) > 0; meets {
		ceiling = taken
	}

	l, err := b.key(object, last, ceiling, toward)
	if meets && !l.P10.IsZero() {
		l.Note = meetsKeys
	}
	if share := last / ceiling; !meets && share > nearlyUsed && share < 1 && l.P10.IsZero() && b.ahead == 0 {
		if l.Note == noteShortHistory { // it could run out today
			l.P10 = b.samples.at
		}
		l.Note = fmt.Sprintf("more than %.0f %% of its range is used; %s", 100*nearlyUsed, l.Note)
	}
	b.found = append(b.found, l)
	return err
}

// key forecasts when an integer key will reach a ceiling, counting up or, if toward is -1, down. Before its first
// sample, the key's history is derived from the table's.
func (b *bounds) key(object string, last, ceiling, toward float64) (forecast.Limit, error) {
	id := series.KeyLast.Of(object)
	ask := limits.Resource{Kind: "sequence", Object: object, Unit: "ids"}
	used := forecast.Series{ID: id, Start: b.samples.at, Step: day, Values: []float64{0}}
	if t := b.volumes.tableOf(object); t != nil {
		if b.volumes.named(t.relation) != nil { // the key of a partitioned table is listed as a sequence
			ask.Kind = "integer_key"
		}
		used = b.samples.keyHistory(t, object, last)
	}

	stored := b.samples.series[id]
	stored.Values = scale(stored.Values, toward)
	for i := range stored.Values {
		stored.Values[i] -= toward * last
	}

	lifted := lift(used.Values, stored.Values)
	s := overlay(used, stored, lifted, b.samples.at)
	ask.Max = toward*(ceiling-last) + lifted
	l, err := b.reach(ask, s, len(s.Values), lifted)
	if b.back == 0 {
		l = b.samples.keyUsage(s, last, toward).WithTrend(l)
	}
	if l.Basis.Model == limits.ModelTrend {
		delete(b.charts, object) // it shows the long-term forecast
	}
	l.Current, l.Max = last+toward*(l.Current-lifted), ceiling
	return l, err
}

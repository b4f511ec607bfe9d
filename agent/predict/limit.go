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
)

// tooLittle is the note for a limit whose history is too short.
const tooLittle = "too little history to say when"

// bounds forecasts when keys, partitions, columns, tables, disks, CPU, memory, connections and transaction IDs run out.
type bounds struct {
	samples samples
	p       Params
	volumes *volumes
	days    int // horizon
	found   []forecast.Limit
	charts  map[string]chart.Lines // if not nil, receives a chart of each limit with a date, by object

	// The remaining fields are set when forecasting as of a past day.
	back  int // days to cut from histories, for a day before the first run
	ahead int // skip limits unreachable within this many days; 0 skips none
}

func (in *inputs) bounds() *bounds {
	return &bounds{samples: in.samples, p: in.p, volumes: &in.volumes, days: int(in.p.LimitHorizon / day)}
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
			b.timePartition(object)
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
			Note: tooLittle}, nil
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
	if b.charts != nil && !l.P10.IsZero() {
		b.charts[ask.Object] = lines(s, fan, cmp.Or(l.P50, l.P10))
	}
	if date := cmp.Or(l.P50, l.P10); date.After(fan.To) && b.p.Origins >= 0 { // backtest at the horizon of that date
		fan, err = b.p.grow(s, wholeDays(date.Sub(fan.To)))
		l.Basis = fan.Basis()
	}
	return l, err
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
func steepest(values []float64) float64 {
	most, before := 0.0, math.NaN()
	for _, v := range values {
		if !measured(v) {
			continue
		}
		if v-before > most {
			most = v - before
		}
		before = v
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

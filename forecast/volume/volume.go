// Package volume forecasts amounts that accumulate, such as a table's rows and bytes. It forecasts growth from the last
// value, with a model chosen by the shape of the history: an archive job's cycle, periodic batches, a regular rate with
// trend and yearly season, or irregular changes. It never uses the level of a regression line, which is wrong after
// every shift.
package volume

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"foreshadow/forecast"
)

const Model = "anchored-growth"

const DefaultOrigins = 12

// Options configures a forecast. The zero value is usable.
type Options struct {
	Level   float64 // interval level in percent, between 0 and 100; 0 means 95
	Origins int     // 0 is DefaultOrigins, negative is none
	Tested  int     // horizon of the backtest; 0 is that of the forecast
}

// Steps are assumed to be days.
const (
	week      = 7
	window    = 365 // number of recent values that most slopes use
	lastWeeks = 3   // weeks after which a new pace is expected to last
)

// History is the number of most recent values that a forecast uses.
const History = pastWeeks*week + 1

// valueCap limits values so that sums of products do not overflow.
const valueCap = 1e140

// Forecast returns the horizon's steps after the end of s, whose step is usually a day. Missing values are NaN or
// infinite. No quantile is negative, Lo <= Mean <= Hi, P10 <= P50 <= P90, and Mean is P50. If the series never
// fell, no quantile is below its last value.
func Forecast(s forecast.Series, horizon int, opt Options) (forecast.Fan, error) {
	if err := forecast.Check(s, horizon, opt.Level); err != nil {
		return forecast.Fan{}, err
	}
	first, values := fill(s.Values)
	if len(values) == 0 {
		return forecast.Fan{}, fmt.Errorf("forecast %q: %w", s.ID, forecast.ErrNoValues)
	}

	level := cmp.Or(opt.Level, 95)
	tested, missed := backtest(values, cmp.Or(opt.Tested, horizon), cmp.Or(opt.Origins, DefaultOrigins), level)
	fan := forecast.Fan{Quantiles: make([]forecast.Quantiles, horizon)}
	fan.Result = forecast.Result{
		Series: s, Model: Model, Level: level, From: s.Start.Add(time.Duration(first) * s.Step), To: s.End(),
		Points:   make([]forecast.Point, horizon),
		Backtest: tested,
	}
	fan.Series.Values = nil
	q := quantiles(values, horizon, 0.5, 0.5-level/200, 0.5+level/200, 0.1, 0.9)
	missed.widen(values, q[1], q[2], 1)
	missed.widen(values, q[3], q[4], 1/logisticQuantile(0.5+level/200))
	for k := range fan.Points {
		fan.Points[k] = forecast.Point{At: fan.To.Add(time.Duration(k) * s.Step), Mean: q[0][k], Lo: q[1][k], Hi: q[2][k]}
		fan.Quantiles[k] = forecast.Quantiles{P10: q[3][k], P50: q[0][k], P90: q[4][k]}
	}
	return fan, nil
}

// curve returns a quantile of the change from the last value, for each step up to the horizon.
type curve func(p float64) []float64

// quantiles returns the amounts up to the horizon for each probability. The first probability must be 0.5.
func quantiles(values []float64, horizon int, probabilities ...float64) [][]float64 {
	values = lastSteps(values, History)
	var change curve
	if len(values) > 1 && isConstant(values) { // most tables are idle, and the models would take long to say the same
		change = func(float64) []float64 { return make([]float64, horizon) }
	} else if period, since := archived(values); period > 0 {
		change = byCycle(since, period, horizon)
	} else if change = byBatches(values, horizon); change == nil {
		change = byTrend(values, horizon)
	}

	last, neverFell := values[len(values)-1], slices.IsSorted(values)
	out := make([][]float64, len(probabilities))
	for i, p := range probabilities {
		out[i] = change(p)
		least := 0.0
		for k, c := range out[i] {
			v := last + c
			if neverFell {
				least = max(least, last, v)
			}
			v = max(v, least)
			if p < 0.5 {
				v = min(v, out[0][k])
			} else if p > 0.5 {
				v = max(v, out[0][k])
			}
			out[i][k] = v
		}
	}
	return out
}

func isConstant(values []float64) bool { return slices.Equal(values[1:], values[:len(values)-1]) }

// byTrend forecasts a series without periodic jobs. Isolated drops do not count as negative growth.
func byTrend(values []float64, horizon int) curve {
	whole := withoutDrops(values)
	recent := sinceRateChange(whole, lastWeeks)
	var change curve
	if growsRegularly(recent) {
		change = byRate(values, recent, horizon)
	} else {
		change = byDrift(values, recent, horizon)
	}
	lately := sinceRateChange(lastSteps(whole, window+1), lastWeeks-1)
	if len(lately) != (lastWeeks-1)*week+1 || len(lately) == len(whole) {
		return change
	}

	slope := (lately[len(lately)-1] - lately[0]) / float64(len(lately)-1)
	return func(p float64) []float64 { // the interval covers the pace of the last two weeks, which may last
		out := change(p)
		for k := range out {
			if at := slope * float64(k+1); p > 0.75 && at > out[k] || p < 0.25 && at < out[k] {
				out[k] = at
			}
		}
		return out
	}
}

// logisticQuantile is the quantile of a logistic distribution with p90 at 1. Real errors have heavier tails than normal ones.
func logisticQuantile(p float64) float64 {
	p = min(max(p, tiny), 1-tiny)
	return math.Log(p/(1-p)) / math.Log(9)
}

func lastSteps(values []float64, n int) []float64 { return values[max(0, len(values)-n):] }

// fill drops leading gaps, interpolates others and repeats the last value at the end. Negative amounts count as zero.
func fill(in []float64) (first int, out []float64) {
	first = slices.IndexFunc(in, forecast.Finite)
	if first < 0 {
		return 0, nil
	}
	out = slices.Clone(in[first:])
	last := 0
	for i, v := range out {
		if !forecast.Finite(v) {
			continue
		}
		out[i] = min(max(v, 0), valueCap)
		for k := last + 1; k < i; k++ {
			out[k] = out[last] + (out[i]-out[last])*float64(k-last)/float64(i-last)
		}
		last = i
	}
	for k := last + 1; k < len(out); k++ {
		out[k] = out[last]
	}
	return first, out
}

// knots returns the steps that are computed exactly. The others are interpolated, to keep long horizons cheap.
func knots(horizon int) []int {
	var out []int
	for k := 1; k < horizon; k = max(k+1, k*5/4) {
		out = append(out, k)
	}
	return append(out, horizon)
}

// interpolate interpolates values at knots for steps 1 to horizon.
func interpolate(at []int, values []float64, horizon int) []float64 {
	out := make([]float64, horizon)
	for i, k := range at {
		out[k-1] = values[i]
		if i == 0 {
			continue
		}
		for j := at[i-1] + 1; j < k; j++ {
			share := float64(j-at[i-1]) / float64(k-at[i-1])
			out[j-1] = values[i-1] + share*(values[i]-values[i-1])
		}
	}
	return out
}

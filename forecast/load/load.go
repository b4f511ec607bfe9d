// Package load forecasts seasonal series, such as query and host load, with a pool of models (pool.go). Rolling-origin
// cross-validation on the series itself provides the model weights and the intervals.
package load

import (
	"fmt"
	"math"
	"slices"
	"time"

	"foreshadow/forecast"
)

const DefaultOrigins = 9

// Options configures a forecast. The zero value is usable.
type Options struct {
	Level   float64 // interval level in percent, between 0 and 100; 0 means 95
	Seasons []int   // season lengths in steps, such as 24 and 168; nil detects them, empty means none
	// Origins is the number of backtest origins; 0 means DefaultOrigins. A negative value skips the backtest and gives
	// only rough intervals.
	Origins int
	Events  []forecast.Event // known past and future events that change the load

	raw bool // allow negative forecasts regardless of the history
}

// Forecast returns the horizon's steps after the end of s. Missing values are NaN or infinite. Lo <= Mean <= Hi
// always holds, and no point is negative unless s has negative values.
func Forecast(s forecast.Series, horizon int, opt Options) (forecast.Result, error) {
	if err := forecast.Check(s, horizon, opt.Level); err != nil {
		return forecast.Result{}, err
	}
	for _, m := range opt.Seasons {
		if m < 1 {
			return forecast.Result{}, fmt.Errorf("season of %d steps is not positive", m)
		}
	}

	if len(opt.Events) > 0 {
		return withEvents(s, horizon, opt)
	}
	p, err := prepare(s, opt)
	if err != nil {
		return forecast.Result{}, fmt.Errorf("forecast %q: %w", s.ID, err)
	}

	nonNegative := p.nonNegative
	now, line := p.present(s)
	if len(now.Values) < len(s.Values) || line != nil {
		opt.raw = line != nil
		if p, err = prepare(now, opt); err != nil {
			return forecast.Result{}, fmt.Errorf("forecast %q: %w", s.ID, err)
		}
	}

	r := newRun(p, horizon, opt)
	path := r.chosen[len(r.origins)]
	lows, highs := r.bounds()
	result := forecast.Result{
		Series: s, Model: r.model + p.seasonText(), Level: r.level,
		From: now.Start.Add(time.Duration(p.first) * s.Step), To: s.End(),
		Points: make([]forecast.Point, horizon), Backtest: r.backtest(),
	}
	result.Series.Values = nil
	for k := range result.Points {
		mean, lo, hi := p.interval(path[k], lows[k], highs[k], k+1)
		if line != nil {
			mean, lo, hi = line.put(k+1, mean, lo, hi, nonNegative)
		}
		result.Points[k] = forecast.Point{At: result.To.Add(time.Duration(k) * s.Step), Mean: mean, Lo: lo, Hi: hi}
	}
	return result, nil
}

// put adds the removed trend back at a number of steps ahead.
func (t *trend) put(step int, mean, lo, hi float64, nonNegative bool) (float64, float64, float64) {
	gain, doubt := t.slope*float64(step), 2*t.slopeError*float64(step)
	mean, lo, hi = mean+gain, lo+gain-doubt, hi+gain+doubt
	if nonNegative {
		return max(mean, 0), max(lo, 0), max(hi, 0)
	}
	return mean, lo, hi
}

// interval converts a point and its bounds from the model's scale to ordered values.
func (p *prepared) interval(path, low, high float64, step int) (mean, lo, hi float64) {
	least, most := p.extent.after(step)
	mean = p.floor(p.scale.back(path))
	if !slices.Contains(p.missing[1:], false) { // a single value shows no variation: it may double or vanish
		half := max(math.Abs(mean), 1) * math.Sqrt(float64(step))
		return mean, p.floor(mean - half), p.floor(mean + half)
	}
	lo = min(max(p.floor(p.scale.back(low)), least), mean)
	hi = max(min(p.floor(p.scale.back(high)), most), mean)
	return mean, lo, hi
}

func (p *prepared) floor(v float64) float64 {
	v = min(max(v, -math.MaxFloat64), math.MaxFloat64)
	if p.nonNegative {
		return max(v, 0)
	}
	return v
}

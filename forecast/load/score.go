package load

import (
	"math"

	"foreshadow/forecast"
)

// relative returns a model's absolute error divided by the reference's, over the origins where the model has a
// forecast. It returns 1 if those are fewer than half.
func (r *run) relative(at int) float64 {
	var own, reference float64
	n := 0
	for i := range r.origins {
		if e, ok := r.err(i, r.paths[i][at]); ok {
			own, reference, n = own+e, reference+r.references[i], n+1
		}
	}
	switch {
	case n == 0 || 2*n < len(r.origins):
		return 1
	case reference == 0:
		return 1 + own
	}
	return own / reference
}

// reference is the seasonal naive forecast at an origin, or the last value if there is less than a season.
func (r *run) reference(i int) []float64 {
	if path := r.paths[i][row("seasonal-naive")]; path != nil {
		return path
	}
	return r.paths[i][row("naive")]
}

// rounding is the relative error below which a forecast counts as exact.
const rounding = 1e-9

// err returns the mean absolute error after an earlier origin, in the series' unit. It reports false if the path is nil
// or no values were measured there.
func (r *run) err(i int, path []float64) (float64, bool) {
	var sum float64
	n := 0
	for k, v := range path {
		t := r.origins[i] + k
		if t >= len(r.p.values) || r.p.missing[t] {
			continue
		}
		n++
		e := math.Abs(r.p.values[t] - r.p.floor(r.p.scale.back(v)))
		if e > rounding*math.Abs(r.p.values[t]) {
			sum += e
		}
	}
	return sum / max(float64(n), 1), n > 0
}

// compare sums the errors of the chosen path and of the reference, over the earlier origins with measured values.
func (r *run) compare() (own, reference float64, origins int) {
	for i, path := range r.chosen[:len(r.origins)] {
		if e, ok := r.err(i, path); ok {
			own, reference, origins = own+e, reference+r.references[i], origins+1
		}
	}
	return own, reference, origins
}

// backtest evaluates the chosen path at the earlier origins.
func (r *run) backtest() forecast.Backtest {
	b := forecast.Backtest{MASE: math.NaN(), Skill: math.NaN(), Coverage: math.NaN()}
	scale := forecast.SeasonalScale(r.p.values, r.p.seasons[0])
	own, reference, n := r.compare()
	b.Origins = n
	if b.Origins == 0 {
		return b
	}
	b.MASE = own / float64(b.Origins) / scale
	if own == 0 {
		b.MASE = 0
	} else if scale == 0 {
		b.MASE = math.NaN() // undefined for a constant history
	}
	b.Skill = 1 - forecast.Ratio(own, reference)
	b.Coverage = r.covered()
	return b
}

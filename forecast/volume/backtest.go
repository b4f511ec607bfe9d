package volume

import (
	"math"
	"slices"

	"foreshadow/forecast"
)

// minOrigin is the minimum number of values before an origin.
const minOrigin = 4

// rounding is the relative error below which a forecast counts as exact.
const rounding = 1e-9

// backtest runs the model at up to count earlier origins. MASE divides errors by the mean absolute change over the same
// number of steps, and skill compares them with the errors of the last value. Coverage is measured at the horizon
// itself. If the history is too short for two non-overlapping horizons, coverage is NaN and errors are measured over at
// most a third of the history.
func backtest(values []float64, horizon, count int, level float64) (forecast.Backtest, shortfall) {
	out := forecast.Backtest{MASE: math.NaN(), Skill: math.NaN(), Coverage: math.NaN()}
	tested, known := horizon, len(values) >= max(minOrigin, horizon/3)+2*horizon
	if !known {
		tested = max(1, min(horizon, len(values)/3))
	}
	first, last := max(minOrigin, tested/3), len(values)-tested
	first = max(first, min(tested, last-tested)) // forecasts from few values are not representative
	if count < 1 || last < first {
		return out, shortfall{}
	}

	at := knots(tested)
	if isConstant(values) { // no step has an error, so one stands for all
		at = at[:1]
	}
	scales := make([]float64, len(at))
	for i, k := range at {
		scales[i] = meanAbs(differences(values, k))
	}

	var own, naive, scaled, inside float64
	var below, above []float64
	step := max(1, min(max(30, tested/4), (last-first)/max(count-1, 1)))
	for o := last; o >= first && out.Origins < count; o -= step {
		out.Origins++
		q := quantiles(values[:o], tested, 0.5, 0.5-level/200, 0.5+level/200)
		for i, k := range at {
			actual := values[o+k-1]
			naive += math.Abs(actual - values[o-1])
			if missed := math.Abs(actual - q[0][k-1]); missed > rounding*actual {
				own, scaled = own+missed, scaled+missed/max(scales[i], rounding*actual, tiny)
			}
		}
		actual, lo, hi := values[o+tested-1], q[1][tested-1], q[2][tested-1]
		below, above = append(below, max(lo-actual, 0)/float64(tested)), append(above, max(actual-hi, 0)/float64(tested))
		if lo <= actual*(1+rounding) && actual*(1-rounding) <= hi {
			inside++
		}
	}

	out.MASE, out.Skill = scaled/float64(out.Origins*len(at)), 1-forecast.Ratio(own, naive)
	if known {
		out.Coverage = inside / float64(out.Origins)
	}
	if !known || out.Coverage >= failedShare*level/100-rounding {
		return out, shortfall{}
	}
	return out, shortfall{forecast.Quantile(below, level/100), forecast.Quantile(above, level/100)}
}

// failedShare is the share of its level below which an interval's coverage counts as a failure, and not as chance.
const failedShare = 0.75

// shortfall is the growth per step by which each side of an interval was too narrow in a failed backtest.
type shortfall struct{ below, above float64 }

// widen moves the bounds of a forecast of values apart by a multiple of the shortfall.
func (s shortfall) widen(values, lo, hi []float64, factor float64) {
	least, neverFell := 0.0, slices.IsSorted(lastSteps(values, History))
	if neverFell {
		least = values[len(values)-1]
	}
	for k := range lo {
		steps := factor * float64(k+1)
		lo[k], hi[k] = max(least, lo[k]-s.below*steps), hi[k]+s.above*steps
		if neverFell {
			least = lo[k]
		}
	}
}

func meanAbs(values []float64) float64 {
	var sum float64
	for _, v := range values {
		sum += math.Abs(v)
	}
	return sum / float64(max(len(values), 1))
}

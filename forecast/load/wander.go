package load

import (
	"slices"

	"foreshadow/forecast"
)

// A series counts as wandering rather than periodic to a degree that rises as its mean error, relative to its spread,
// goes from rhythmic to wandering. These values and the lengths below were chosen on the training parts of the M4,
// Azure and NAB series.
const (
	rhythmic  = 0.2
	wandering = 0.4
)

// The number of cycles that define the typical values, and the number from which a level may recur.
const (
	usualCycles  = 14
	recentCycles = 7
)

// ends returns the interval bounds around a path from an origin, on the model's scale. For a wandering series, the
// bounds also cover recent levels: those of the last half cycle, which may persist (with a margin of half the width),
// and those of the last cycles, which may recur. A level is a deviation from the typical value at that phase.
func (r *run) ends(origin int, path, half []float64, meanError float64) (lo, hi []float64) {
	lo, hi = make([]float64, len(path)), make([]float64, len(path))
	for k, v := range path {
		lo[k], hi[k] = v-half[k], v+half[k]
	}
	weight := ramp(meanError, rhythmic, wandering) * ramp(r.level, 80, 95) // narrow intervals need not cover rare levels
	if weight == 0 {
		return lo, hi
	}

	m := r.p.seasons[0]
	usual := phaseMedian(shortSeason, usualCycles)(r.p, origin, m)
	if usual == nil {
		return lo, hi
	}
	levels := slices.Clone(r.p.onScale[max(0, origin-recentCycles*r.p.cycle):origin])
	for i := range levels {
		levels[i] -= usual[m-1-(len(levels)-1-i)%m]
	}

	lastLo, lastHi := r.central(levels[len(levels)-min(max(r.p.cycle/2, 1), len(levels)):])
	recentLo, recentHi := r.central(levels)
	for k := range path {
		lo[k] += weight * min(usual[k%m]+min(lastLo-half[k]/2, recentLo)-lo[k], 0)
		hi[k] += weight * max(usual[k%m]+max(lastHi+half[k]/2, recentHi)-hi[k], 0)
	}
	return lo, hi
}

// central returns the conformal prediction range of values at the interval level. It reorders values.
func (r *run) central(values []float64) (lo, hi float64) {
	rank := forecast.ConformalRank(len(values), (1+r.level/100)/2)
	return forecast.Nth(values, len(values)-rank), forecast.Nth(values, rank-1)
}

func ramp(v, from, to float64) float64 { return min(max((v-from)/(to-from), 0), 1) }

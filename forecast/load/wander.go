package load

import (
	"slices"

	"foreshadow/forecast"
)

// A series wanders, rather than keeps a rhythm, the more its errors grow from the first to the second of these shares of
// its spread. Like the lengths below, they were chosen on the training parts of the M4, Azure and NAB series.
const (
	rhythmic  = 0.2
	wandering = 0.4
)

// How many cycles the usual values are taken from, and from how many a level may come back.
const (
	usualCycles  = 14
	recentCycles = 7
)

// ends are those of the intervals around a path from an origin, on the model's scale. Where a series wanders, they also
// reach to the levels that it had lately: those of the last half cycle, which may stay, with half of the width around
// them, and those of the last cycles, which may come back. A level is a distance from the usual value at that place of the
// season.
func (r *run) ends(origin int, path, half []float64, meanError float64) (lo, hi []float64) {
	lo, hi = make([]float64, len(path)), make([]float64, len(path))
	for k, v := range path {
		lo[k], hi[k] = v-half[k], v+half[k]
	}
	weight := ramp(meanError, rhythmic, wandering) * ramp(r.level, 80, 95) // narrower intervals need not hold what is rare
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

// central is the range in which another one of the values would lie, at the intervals' level. It reorders them.
func (r *run) central(values []float64) (lo, hi float64) {
	rank := forecast.ConformalRank(len(values), (1+r.level/100)/2)
	return forecast.Nth(values, len(values)-rank), forecast.Nth(values, rank-1)
}

// ramp rises from 0 to 1 between two values.
func ramp(v, from, to float64) float64 { return min(max((v-from)/(to-from), 0), 1) }

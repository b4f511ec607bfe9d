package load

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"foreshadow/forecast"
)

// fewOrigins is the number of origins below which their residuals alone do not suffice for an interval.
const fewOrigins = 3

// residual is the error at a step after an origin, on the model's scale and relative to the variability at that phase
// of the season.
type residual struct {
	origin int
	step   int
	amount float64
}

// residuals returns the errors of the selected path at all earlier origins, and the number of origins that have any.
func (r *run) residuals() (all []residual, origins int) {
	all = make([]residual, 0, len(r.origins)*r.tested)
	for i, origin := range r.origins {
		before := len(all)
		for k, v := range r.chosen[i] {
			if t := origin + k; t < len(r.p.onScale) && !r.p.missing[t] {
				all = append(all, residual{i, k, math.Abs(r.p.onScale[t]-v) / r.p.variability(t)})
			}
		}
		if len(all) > before {
			origins++
		}
	}
	return all, origins
}

// bounds returns the interval bounds at each step, on the model's scale.
func (r *run) bounds() (lo, hi []float64) {
	all, used := r.residuals()
	half, meanError := r.spread(all, -1, r.changes(used))
	if used < fewOrigins {
		for k, rough := range r.rough() {
			half[k] = max(half[k], rough)
		}
	}
	for k := range half {
		half[k] *= r.p.variability(len(r.p.onScale) + k)
	}
	tested := len(half)
	for k := tested; k < r.horizon; k++ { // beyond the tested steps, widen like a random walk
		half = append(half, half[tested-1]*math.Sqrt(float64(k+1)/float64(tested)))
	}
	return r.ends(len(r.p.onScale), r.chosen[len(r.origins)], half, meanError)
}

// extent is the range and count of some values.
type extent struct {
	least, most float64
	values      int
}

func extentOf(values []float64) extent {
	return extent{floats.Min(values), floats.Max(values), len(values)}
}

// after returns the range that the values are expected to stay within for a number of steps, widened like a random
// walk. It clips intervals, because an interval that is symmetric on a log scale can be a thousand times too high.
func (e extent) after(steps int) (least, most float64) {
	beyond := (e.most - e.least) * math.Sqrt(float64(steps)/float64(e.values))
	return e.least - beyond, e.most + beyond
}

// Variability is modeled per seasonal phase if its 90th percentile over phases is at least variabilityRatio times its
// 10th.
// Each phase is shrunk toward the overall mean with a weight of steadySeasons.
const (
	variabilityRatio = 5
	steadySeasons    = 6
)

// findVariability measures the relative season-to-season change at each phase, if the phases differ enough. A quiet
// weekend, for example, says nothing about weekdays.
func (p *prepared) findVariability() {
	m := p.seasons[len(p.seasons)-1]
	if m == 1 {
		return
	}
	places, counts := make([]float64, m), make([]float64, m)
	for t := m; t < len(p.onScale); t++ {
		if !p.missing[t] && !p.missing[t-m] {
			places[t%m] += math.Abs(p.onScale[t] - p.onScale[t-m])
			counts[t%m]++
		}
	}

	usual := floats.Sum(places) / floats.Sum(counts)
	for i, sum := range places {
		places[i] = (sum + steadySeasons*usual) / (counts[i] + steadySeasons)
	}

	spare := slices.Clone(places)
	if !(usual > 0) || forecast.Nth(spare, m-1-m/10) < variabilityRatio*forecast.Nth(spare, m/10) {
		return
	}
	for i := range places {
		places[i] /= usual
	}
	p.variabilities = places
}

// variability returns the relative variability at step t; 1 is average.
func (p *prepared) variability(t int) float64 {
	if p.variabilities == nil {
		return 1
	}
	return p.variabilities[t%len(p.variabilities)]
}

// margin widens intervals, because the residuals come from a shorter history and from the same origins that chose the
// weights.
func (r *run) margin() float64 { return 1 + float64(r.p.cycle)/float64(len(r.p.filled)) }

// changes returns half widths derived from the whole history, or nil with few origins: the quantile of its seasonal
// differences, scaled by the selected path's error relative to the reference's. The earlier origins cover only the last
// days and rarely include a shock. On the M4, Azure and NAB series, averaging both estimates gives a better interval
// score than the residuals alone, in each half of each set.
func (r *run) changes(used int) []float64 {
	if used < fewOrigins {
		return nil
	}
	own, reference, _ := r.compare()
	out := slices.Clone(r.rough())
	for k := range out {
		out[k] *= min(forecast.Ratio(own, reference), 1)
	}
	return out
}

// spread returns the half widths derived from the residuals, excluding one origin: the typical error at each step times
// the conformal quantile of the relative errors. If changes is given, the result is averaged with it. mean is the mean
// residual.
func (r *run) spread(all []residual, without int, changes []float64) (out []float64, mean float64) {
	usual, mean := r.usualErrors(all, without)
	out = make([]float64, r.tested)
	if mean > 0 {
		relative := make([]float64, 0, len(all))
		for _, res := range all {
			if res.origin != without {
				relative = append(relative, res.amount/usual[res.step])
			}
		}
		most := forecast.Nth(relative, forecast.ConformalRank(len(relative), r.level/100)-1)
		for k := range out {
			out[k] = r.margin() * most * usual[k]
		}
	}
	for k, change := range changes {
		out[k] = (out[k] + change) / 2
	}
	return out, mean
}

// nearSteps is the radius of the window over which errors are averaged.
const nearSteps = 3

// usualErrors returns the typical error at each step, excluding one origin: three quarters of the mean near that step
// plus one quarter of the overall mean. It also returns the overall mean, which is zero without errors.
func (r *run) usualErrors(all []residual, without int) (usual []float64, mean float64) {
	sum, count := make([]float64, r.tested+1), make([]float64, r.tested+1)
	for _, res := range all {
		if res.origin != without {
			sum[res.step+1] += res.amount
			count[res.step+1]++
		}
	}
	for k := range r.tested {
		sum[k+1] += sum[k]
		count[k+1] += count[k]
	}
	mean = sum[r.tested] / max(count[r.tested], 1)
	usual = make([]float64, r.tested)
	for k := range usual {
		from, to := max(k-nearSteps, 0), min(k+nearSteps+1, r.tested)
		usual[k] = mean
		if n := count[to] - count[from]; n > 0 {
			usual[k] = (3*(sum[to]-sum[from])/n + mean) / 4
		}
	}
	return usual, mean
}

// shockPower sets the fraction of changes that count as shocks: (1 - level) to this power.
const shockPower = 1.5

// rough estimates half widths without a backtest, from seasonal differences relative to the local variability. It
// widens them if the shocks are larger than a normal distribution would produce.
func (r *run) rough() []float64 {
	if r.roughWidths != nil {
		return r.roughWidths
	}

	m := r.p.seasons[0]
	level := r.level / 100
	shock := 1 - math.Pow(1-level, shockPower)
	asNormal := forecast.NormalQuantile((1+level)/2) / forecast.NormalQuantile((1+shock)/2)
	out := make([]float64, r.tested)
	moves := make([]float64, 0, len(r.p.onScale))
	for k := range out {
		if k > 0 && k%m != 0 {
			out[k] = out[k-1]
			continue
		}
		moves = moves[:0]
		lag := m * (k/m + 1)
		for t := lag; t < len(r.p.onScale); t++ {
			moves = append(moves, math.Abs(r.p.onScale[t]-r.p.onScale[t-lag])/r.p.variability(t))
		}

		switch {
		case len(moves) > 0:
			usual, rare := forecast.ConformalRank(len(moves), level)-1, forecast.ConformalRank(len(moves), shock)-1
			out[k] = forecast.Nth(moves, usual) // leaves the larger moves at the end
			out[k] = max(out[k], asNormal*forecast.Nth(moves[usual:], rare-usual))
		case k > 0:
			out[k] = out[k-1]
		case len(r.p.onScale) > 1:
			out[k] = r.p.scale.hi - r.p.scale.lo
		default:
			out[k] = math.Abs(r.p.onScale[0]) // a single value shows no variation
		}
		if k > 0 {
			out[k] = max(out[k], out[k-1])
		}
	}
	r.roughWidths = out
	return out
}

// covered returns the fraction of values inside intervals built from the other origins' residuals.
func (r *run) covered() float64 {
	all, used := r.residuals()
	if used < 2 {
		return math.NaN()
	}

	changes, inside := r.changes(used), 0
	for i, origin := range r.origins {
		half, meanError := r.spread(all, i, changes)
		for k := range half {
			half[k] *= r.p.variability(origin + k)
		}
		lo, hi := r.ends(origin, r.chosen[i], half, meanError)
		before := extentOf(r.p.filled[:origin])
		for _, res := range all {
			if res.origin != i {
				continue
			}
			least, most := before.after(res.step + 1)
			v, z := r.p.values[origin+res.step], r.p.onScale[origin+res.step]
			if lo[res.step]-rounding <= z && z <= hi[res.step]+rounding && least <= v && v <= most {
				inside++
			}
		}
	}
	return float64(inside) / float64(len(all))
}

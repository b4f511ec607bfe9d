package volume

import (
	"math"
	"slices"
	"sync"
)

// The process uses three years of history and forecasts two.
const (
	yearWeeks   = 52
	pastWeeks   = 3 * yearWeeks
	futureWeeks = 2 * yearWeeks
)

// process is a stationary Gaussian process over weeks, up to a scale (Rasmussen and Williams, 2006, chapter 2). Past
// weeks are ordered from the last one backwards, so that one factorization serves histories of every length.
type process struct {
	factor [][]float64 // rows of the Cholesky factor of the past weeks' covariance
	future [][]float64 // per week ahead: covariances with past weeks, solved by factor
	season float64     // variance of the yearly season
	prior  []float64   // per week ahead: variance of the cumulative sum
}

// processes are all combinations of a weak or strong wandering level, a weak or strong trend, and no, a weak or a
// strong yearly season. Variances are relative to that of a single week's noise.
var processes = sync.OnceValue(func() (all []process) {
	for _, wander := range []float64{0.15, 0.6} {
		for _, trend := range []float64{50, 600} {
			for _, season := range []float64{0, 1, 8} {
				all = append(all, newProcess(func(lag float64) float64 {
					phase := math.Abs(math.Sin(math.Pi * lag * week / 365.25))
					return 1000 + // an unknown mean
						trend*(1+lag/500)*math.Exp(-lag/500) + // a slope that lasts for years
						season*math.Exp(-phase/0.6-lag/1000) +
						wander*math.Exp(-lag/30) + // deviations that last for half a year,
						math.Exp(-lag/8) + // for two months,
						max(0, 1-lag) // and for one week
				}))
				all[len(all)-1].season = season
			}
		}
	}
	return all
})

func newProcess(covariance func(lag float64) float64) process {
	byLag := make([]float64, pastWeeks+futureWeeks)
	for lag := range byLag {
		byLag[lag] = covariance(float64(lag))
	}
	var p process
	for i := range pastWeeks {
		earlier := slices.Clone(byLag[1 : i+1])
		slices.Reverse(earlier)
		row := p.solve(earlier)
		p.factor = append(p.factor, append(row, math.Sqrt(byLag[0]-dot(row, row))))
	}
	var variance, shared float64
	for w := range futureWeeks {
		variance += byLag[0] + 2*shared
		shared += byLag[w+1]
		p.future, p.prior = append(p.future, p.solve(byLag[w+1:w+1+pastWeeks])), append(p.prior, variance)
	}
	return p
}

// solve applies the inverse of the factor, by forward substitution.
func (p process) solve(v []float64) []float64 {
	out := make([]float64, len(v))
	for i := range v {
		out[i] = (v[i] - dot(out[:i], p.factor[i])) / p.factor[i][i]
	}
	return out
}

// regress forecasts weekly values from past ones, newest first, by averaging all processes weighted by their
// likelihood. For each week ahead it returns the mean, and the standard deviation of the average up to that week. noise
// is the standard deviation of a single week.
func regress(past []float64, ahead int) (mean, deviation []float64, noise float64) {
	level, n := meanAbs(past[:min(len(past), yearWeeks/2)]), float64(len(past))
	centered := make([]float64, len(past))
	for i, v := range past {
		centered[i] = v - level
	}

	all := processes()
	if len(past) < yearWeeks+minWeeks { // a strong season is indistinguishable from a trend until it repeats
		all = slices.DeleteFunc(slices.Clone(all), func(p process) bool { return p.season > 1 })
	}
	solved, weights := make([][]float64, len(all)), make([]float64, len(all))
	for i, p := range all {
		solved[i] = p.solve(centered)
		weights[i] = -(n - 1) / 2 * math.Log(max(dot(solved[i], solved[i]), tiny))
		for j := range past {
			weights[i] -= math.Log(p.factor[j][j])
		}
	}

	best, total := slices.Max(weights), 0.0
	mean, deviation = make([]float64, ahead), make([]float64, ahead)
	for i, p := range all {
		weight, scale := math.Exp(weights[i]-best), dot(solved[i], solved[i])/n
		if weight < 1e-3 {
			continue
		}
		total, noise = total+weight, noise+weight*scale
		// Autocorrelated residuals mean that the series is more persistent than the process, so its errors are larger.
		persistence := min(max(dot(solved[i][1:], solved[i])/max(n*scale, tiny), 0), 0.7)
		scale *= (1 + persistence) / (1 - persistence)
		sum := make([]float64, len(past))
		for w := range ahead {
			for j := range sum {
				sum[j] += p.future[w][j]
			}
			mean[w] += weight * dot(solved[i], p.future[w])
			deviation[w] += weight * scale * max(p.prior[w]-dot(sum, sum), 0)
		}
	}

	for w := range ahead {
		mean[w], deviation[w] = level+mean[w]/total, math.Sqrt(deviation[w]/total)/float64(w+1)
	}
	return mean, deviation, math.Sqrt(noise / total)
}

// dot returns the inner product of a and a prefix of b.
func dot(a, b []float64) (sum float64) {
	for i, v := range a {
		sum += v * b[i]
	}
	return sum
}

package load

import (
	"math"
	"slices"

	"foreshadow/forecast/ols"
)

// lagSpec is a regression of each value on earlier values and on the profile: the typical value at the same phase of
// the last longest seasons, such as the hour of the week. It resembles the sparse periodic autoregression of P-Store
// (SIGMOD 2018). The profile needs one coefficient instead of one per season, and is less noisy than any single season.
type lagSpec struct {
	lags    func(short, long int) []int // lags of the values; long is 0 without a second season
	profile func(short int) []int       // lags of the profile, including 0; may be nil
	// deviation regresses the deviation from the profile on earlier deviations.
	deviation bool
	raw       bool // do not use the log scale
	days      int  // half-life of row weights; 0 means equal weights
}

// profileSeasons is how many seasons a profile averages.
const profileSeasons = 4

// near returns the last few lags and those around one season. dense covers a whole day of hours.
func near(s, _ int) []int { return join(span(1, 3), span(s-1, s+1)) }

func dense(s, _ int) []int { return join(span(1, 25), span(2*s-1, 2*s+1)) }

func denseWithLong(s, l int) []int { return join(dense(s, l), span(s-1, s+1), around(l, 2)) }

func nearProfile(s int) []int { return join(span(0, 3), span(s-1, s+1)) }

func span(from, to int) []int {
	var out []int
	for l := max(from, 0); l <= to; l++ {
		out = append(out, l)
	}
	return out
}

func around(lag, by int) []int {
	if lag < 3 {
		return nil
	}
	return span(lag-by, lag+by)
}

func join(sets ...[]int) []int {
	all := slices.Concat(sets...)
	slices.Sort(all)
	return slices.Compact(all)
}

// ridge and huber were chosen on origins inside the training part of the M4 hourly series.
const ridge = 1e-5

var huber = ols.Huber{K: 2, Passes: 3, Ridge: ridge}

// regressors are the inputs of a regression at one origin.
type regressors struct {
	lags    []int // lags of the values or deviations
	profile []int // lags of the profile
	season  int   // the profile's season, or 0
}

func (g regressors) count() int { return len(g.lags) + len(g.profile) }

// first is the first step for which all regressors exist.
func (g regressors) first(deviation bool) int {
	first := g.lags[len(g.lags)-1]
	if deviation {
		return first + g.season
	}
	if len(g.profile) > 0 {
		return max(first, g.season+g.profile[len(g.profile)-1])
	}
	return max(first, g.season)
}

// at returns the regressors that can be estimated from the values before origin. It uses the profile of the longest
// feasible season, and drops the longest lags if necessary. It reports false if none are feasible.
func (m *lagSpec) at(p *prepared, origin int) (regressors, bool) {
	lags := m.lags(p.seasons[0], p.season(longSeason))
	lags = slices.DeleteFunc(lags, func(l int) bool { return l < 1 })
	enough := func(g regressors) bool { return origin-g.first(m.deviation) >= 3*g.count()+24 }
	if m.profile != nil || m.deviation {
		for _, season := range slices.Backward(p.seasons) {
			g := regressors{lags: lags, season: season}
			if m.profile != nil {
				g.profile = m.profile(p.seasons[0])
			}
			if season > 1 && enough(g) {
				return g, true
			}
		}
	}
	for n := len(lags); n > 0 && !m.deviation; n-- {
		if g := (regressors{lags: lags[:n]}); enough(g) {
			return g, true
		}
	}
	return regressors{}, false
}

// profileAt returns the profile at step t: the mean of v at the same phase of the previous seasons. With three or more
// seasons it drops the highest and the lowest, so that an outage has no effect.
func profileAt(v []float64, t, season int) float64 {
	var sum, n float64
	lo, hi := math.Inf(1), math.Inf(-1)
	for i := t - season; i >= 0 && n < profileSeasons; i -= season {
		sum, n, lo, hi = sum+v[i], n+1, min(lo, v[i]), max(hi, v[i])
	}
	if n > 2 {
		sum, n = sum-lo-hi, n-2
	}
	return sum / n
}

// fitted holds the coefficients at one origin.
type fitted struct {
	regressors
	fit ols.Fit
}

// problem is the design matrix of regressors, with a row for each step from start on.
type problem struct {
	regressors
	rows  *ols.Design
	start int
}

func (m *lagSpec) problem(p *prepared, y []float64, g regressors, end int) *problem {
	profile := make([]float64, len(y))
	if g.season > 0 {
		for t := g.season; t < end; t++ {
			profile[t] = profileAt(y, t, g.season)
		}
	}
	if m.deviation {
		distance := make([]float64, len(y))
		for t := g.season; t < end; t++ {
			distance[t] = y[t] - profile[t]
		}
		y = distance
	}

	start := g.first(m.deviation)
	columns := make([][]float64, 0, g.count())
	for _, lag := range g.lags {
		columns = append(columns, y[start-lag:end-lag])
	}
	for _, lag := range g.profile {
		columns = append(columns, profile[start-lag:end-lag])
	}
	return &problem{g, ols.NewDesign(columns, y[start:end], p.missing[start:end], float64(m.days*p.cycle)), start}
}

// fit returns the coefficients at each of the ascending origins, nil where they cannot be estimated. Origins with the
// same regressors share sums, and each starts from the previous weights.
func (m *lagSpec) fit(p *prepared, origins []int) []*fitted {
	out := make([]*fitted, len(origins))
	y, _ := m.scaled(p)
	for i := 0; i < len(origins); {
		g, ok := m.at(p, origins[i])
		next := i + 1
		for ; next < len(origins); next++ {
			if other, _ := m.at(p, origins[next]); other.count() != g.count() || other.season != g.season {
				break
			}
		}
		if ok {
			m.problem(p, y, g, origins[next-1]).fit(origins[i:next], out[i:next])
		}
		i = next
	}
	return out
}

func (m *lagSpec) scaled(p *prepared) ([]float64, scale) {
	if m.raw {
		return p.onRaw, p.raw
	}
	return p.onScale, p.scale
}

func (pr *problem) fit(origins []int, out []*fitted) {
	base := ols.NewGram(pr.count())
	done := 0
	var start *ols.Fit
	for i, origin := range origins {
		rows := origin - pr.start
		if pr.rows.Count(rows) < 3*pr.count()/2+8 {
			continue
		}
		base.Add(pr.rows, done, rows)
		done = rows
		h := huber
		if start != nil {
			h.Passes--
		}
		fit, err := h.Fit(pr.rows, rows, base, start)
		if err != nil {
			continue
		}
		start = &fit
		out[i] = &fitted{pr.regressors, fit}
	}
}

// path applies the regression step by step from origin, on the scale of prepared.onScale.
func (m *lagSpec) path(p *prepared, f *fitted, origin, horizon int) []float64 {
	y, sc := m.scaled(p)
	keep := min(origin, f.first(m.deviation)+profileSeasons*f.season)
	v, profile := make([]float64, keep+horizon), make([]float64, keep+horizon)
	copy(v, y[origin-keep:origin])
	if f.season > 0 {
		for k := max(f.season, keep-f.first(m.deviation)); k < keep; k++ {
			profile[k] = profileAt(v, k, f.season)
		}
	}

	for k := keep; k < len(v); k++ {
		next := f.fit.Intercept
		if f.season > 0 {
			profile[k] = profileAt(v, k, f.season)
		}
		for j, lag := range f.lags {
			x := v[k-lag]
			if m.deviation {
				x -= profile[k-lag]
			}
			next += f.fit.Slopes[j] * x
		}

		for j, lag := range f.profile {
			next += f.fit.Slopes[len(f.lags)+j] * profile[k-lag]
		}
		if m.deviation {
			next += profile[k]
		}
		v[k] = sc.clip(next)
	}

	out := v[keep:]
	if m.raw && p.scale.log {
		for k := range out {
			out[k] = p.scale.clip(p.scale.to(max(sc.back(out[k]), p.scale.least())))
		}
	}
	return out
}

// least returns the lower clipping bound in the series' unit.
func (s scale) least() float64 { return s.back(s.lo) }

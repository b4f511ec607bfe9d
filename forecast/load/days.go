package load

import (
	"cmp"
	"math"
	"slices"

	"foreshadow/forecast"
	"foreshadow/forecast/ols"
)

// Parameters of the two models that compare whole days (cycles). They were chosen on origins inside the training parts
// of the M4, Azure and NAB series, and the results are not sensitive to them.
const (
	alikeDays = 4   // number of similar days averaged
	minDays   = 5   // minimum for the regression
	maxDays   = 60  // maximum considered, to limit the cost
	daysRidge = 0.3 // see ols.NewDual
)

// similarDays averages what followed the past days most similar to the last one, each shifted halfway to the last day's
// level.
func similarDays(p *prepared, origin, horizon int) []float64 {
	m, long := p.cycle, p.seasons[len(p.seasons)-1]
	if long == 1 || origin < max((alikeDays+1)*m, long) {
		return nil
	}

	type day struct {
		end       int
		move, off float64
	}
	days := make([]day, 0, maxDays)
	today := p.onScale[origin-m : origin]
	for end := origin - m; end >= m && len(days) < maxDays; end -= m {
		past := p.onScale[end-m : end]
		d := day{end: end, move: (forecast.Mean(today) - forecast.Mean(past)) / 2}
		for i, v := range past {
			d.off += math.Abs(today[i] - v - d.move)
		}
		days = append(days, d)
	}

	slices.SortFunc(days, func(a, b day) int { return cmp.Compare(a.off, b.off) })
	out := make([]float64, horizon)
	for _, d := range days[:alikeDays] {
		for k := range out {
			t := d.end + k
			if t >= origin { // not observed yet, so use the previous season
				t -= (t-origin)/long*long + long
			}
			out[k] += (p.onScale[t] + d.move) / alikeDays
		}
	}
	return out
}

// nextDay predicts the next day's deviations from the profile from the current day's. It is a ridge regression with one
// row per day and one regressor per step of the day.
func nextDay(p *prepared, origin, horizon int) []float64 {
	for _, season := range slices.Backward(p.seasons) {
		if days := min((origin-season)/p.cycle-1, maxDays); season > 1 && days >= minDays {
			return p.dayByDay(origin, horizon, season, days)
		}
	}
	return nil
}

func (p *prepared) dayByDay(origin, horizon, season, days int) []float64 {
	m := p.cycle
	v := make([]float64, origin, origin+horizon+m)
	copy(v, p.onScale)
	distances := make([]float64, (days+1)*m, (days+2)*m+horizon)
	for i := range distances {
		t := origin - len(distances) + i
		distances[i] = v[t] - profileAt(v, t, season)
	}

	rows := make([][]float64, days)
	for i := range rows {
		rows[i] = distances[i*m : (i+1)*m]
	}

	regression := ols.NewDual(rows, daysRidge)
	for len(v) < origin+horizon {
		weights := regression.Weights(distances[len(distances)-m:])
		for i := range m {
			var next float64
			for row, w := range weights {
				next += w * distances[(row+1)*m+i]
			}
			profile := profileAt(v, len(v), season)
			v = append(v, p.scale.clip(profile+next))
			distances = append(distances, v[len(v)-1]-profile)
		}
	}
	return v[origin : origin+horizon]
}

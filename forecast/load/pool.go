package load

import (
	"slices"

	"foreshadow/forecast"
)

// model is a member of the pool: either a lag regression or a rule.
type model struct {
	name string
	lags *lagSpec
	// rule returns a path on the scale of prepared.onScale, or nil if the history is too short.
	rule func(p *prepared, origin, horizon int) []float64
}

// pool lists all models. Their order is part of the golden results. Without a season, the seasonal rules use the last
// values and the regressions only near lags.
var pool = []model{
	{name: "profile", lags: &lagSpec{lags: near, profile: nearProfile, days: 7, raw: true}},
	{name: "deviation", lags: &lagSpec{lags: dense, deviation: true}},
	{name: "lags", lags: &lagSpec{lags: denseWithLong, days: 14}},
	{name: "next-day", rule: nextDay},
	{name: "similar-days", rule: similarDays},
	{name: "seasonal-naive", rule: seasonalNaive(shortSeason)},
	{name: "seasonal-naive-long", rule: seasonalNaive(longSeason)},
	{name: "phase-median-long", rule: phaseMedian(longSeason, 3)},
	{name: "phase-median", rule: phaseMedian(shortSeason, 7)},
	{name: "naive", rule: naive},
	{name: "season-median", rule: seasonMedian},
}

func row(name string) int {
	return slices.IndexFunc(pool, func(m model) bool { return m.name == name })
}

// season selects one of a series' seasons.
type season int

const (
	shortSeason season = iota
	longSeason
)

// season returns a length in steps, 0 if the series has no such season.
func (p *prepared) season(s season) int {
	if s == shortSeason {
		return p.seasons[0]
	}
	if len(p.seasons) < 2 {
		return 0
	}
	return p.seasons[len(p.seasons)-1]
}

// seasonalNaive repeats the last season, or the last value if there is no season.
func seasonalNaive(s season) func(*prepared, int, int) []float64 {
	return func(p *prepared, origin, horizon int) []float64 {
		m := p.season(s)
		if m == 0 || origin < m {
			return nil
		}
		return repeat(p.onScale[origin-m:origin], horizon)
	}
}

// phaseMedian returns the median at the same phase of the last seasons, such as the hour of the day.
func phaseMedian(s season, seasons int) func(*prepared, int, int) []float64 {
	return func(p *prepared, origin, horizon int) []float64 {
		m := p.season(s)
		if m == 0 || origin < 2*m {
			return nil
		}
		out := make([]float64, min(m, horizon))
		same := make([]float64, 0, seasons)
		for k := range out {
			same = same[:0]
			for i := origin - m + k; i >= 0 && len(same) < seasons; i -= m {
				same = append(same, p.onScale[i])
			}
			out[k] = forecast.Median(same)
		}
		return repeat(out, horizon)
	}
}

// repeat repeats a pattern up to the horizon.
func repeat(pattern []float64, horizon int) []float64 {
	return slices.Repeat(pattern, (horizon+len(pattern)-1)/len(pattern))[:horizon]
}

func naive(p *prepared, origin, horizon int) []float64 {
	return slices.Repeat(p.onScale[origin-1:origin], horizon)
}

// seasonMedian repeats the median of the last cycle.
func seasonMedian(p *prepared, origin, horizon int) []float64 {
	m := max(p.cycle, min(7, origin))
	if origin < m {
		return nil
	}
	return slices.Repeat([]float64{forecast.Median(p.onScale[origin-m : origin])}, horizon)
}

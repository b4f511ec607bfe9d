package load

import "slices"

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

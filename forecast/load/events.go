package load

import (
	"maps"
	"slices"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/ols"
)

// withEvents removes the effects of known events from the history, forecasts the rest and adds the effects of future
// events. The backtest is that of the history without events; the effects are estimated from all of it.
func withEvents(s forecast.Series, horizon int, opt Options) (forecast.Result, error) {
	s, put, err := withoutEvents(s, horizon, opt)
	if err != nil {
		return forecast.Result{}, err
	}
	opt.Events = nil
	result, err := Forecast(s, horizon, opt)
	for k := range result.Points {
		pt := &result.Points[k]
		pt.Mean, pt.Lo, pt.Hi = put(k, pt.Mean), put(k, pt.Lo), put(k, pt.Hi)
	}
	result.Model += " with events"
	return result, err
}

// withoutEvents returns the series without event effects, and a function that adds the effect at a step ahead.
// Effects are additive on the model's scale, so an event multiplies a load that is forecast on a log scale.
func withoutEvents(
	s forecast.Series, horizon int, opt Options,
) (forecast.Series, func(k int, v float64) float64, error) {
	p, err := prepare(s, opt)
	if err != nil {
		return s, nil, err
	}
	effect := p.effects(s, horizon, opt.Events)
	shift := func(v, by float64) float64 {
		if by == 0 {
			return v
		}
		return p.floor(p.scale.back(p.scale.to(v) + by))
	}
	n := len(s.Values)
	s.Values = slices.Clone(s.Values)
	for i := p.first; i < n; i++ {
		s.Values[i] = shift(s.Values[i], -effect[i])
	}
	return s, func(k int, v float64) float64 { return shift(v, effect[n+k]) }, nil
}

// effects estimates the effect of events at each step of the history and the horizon, on the model's scale. It
// regresses the seasonal difference of the values on that of the event indicator, so an effect that recurs with the
// season is attributed to the season.
func (p *prepared) effects(s forecast.Series, horizon int, events []forecast.Event) []float64 {
	m := p.cycle
	if long := p.season(longSeason); long > 0 && 3*long <= len(p.onScale) {
		m = long
	}
	out := make([]float64, len(s.Values)+horizon)
	var rows []int // the steps at which the difference over m steps is known
	for t := m; t < len(p.onScale); t++ {
		if !p.missing[t] && !p.missing[t-m] {
			rows = append(rows, t)
		}
	}

	var columns [][]float64
	byName := map[string][]forecast.Event{}
	for _, e := range events {
		byName[e.Name] = append(byName[e.Name], e)
	}

	for _, name := range slices.Sorted(maps.Keys(byName)) {
		x := during(byName[name], s, len(out))
		if slices.ContainsFunc(rows, func(t int) bool { return x[p.first+t] != x[p.first+t-m] }) {
			columns = append(columns, x)
		}
	}
	if len(columns) == 0 {
		return out
	}

	changes := func(v []float64) []float64 {
		out := make([]float64, len(rows))
		for i, t := range rows {
			out[i] = v[t] - v[t-m]
		}
		return out
	}

	regressors := make([][]float64, len(columns))
	for j, x := range columns {
		regressors[j] = changes(x[p.first:])
	}

	gram := ols.NewGram(len(columns))
	gram.Add(ols.NewDesign(regressors, changes(p.onScale), nil, 0), 0, len(rows))
	fit, err := gram.Regress(ridge)
	if err != nil {
		return out
	}
	for j, x := range columns {
		for i := range out {
			out[i] += fit.Slopes[j] * x[i]
		}
	}
	return out
}

// during returns an indicator that is 1 for the steps that begin within one of the events.
func during(events []forecast.Event, s forecast.Series, steps int) []float64 {
	out := make([]float64, steps)
	for i := range out {
		at := s.Start.Add(time.Duration(i) * s.Step)
		if slices.ContainsFunc(events, func(e forecast.Event) bool { return e.Covers(at) }) {
			out[i] = 1
		}
	}
	return out
}

package predict

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
	"foreshadow/sql/sqlerr"
)

// Reach returns when a threshold will be reached according to the last run, consistently with limits_forecast,
// volume_forecast and load_forecast. Beyond the horizons of the last two, it forecasts up to the limit horizon.
func (r *Runner) Reach(ctx context.Context, t forecast.Threshold) (forecast.Prospect, error) {
	last, err := r.latest(ctx)
	if err != nil {
		return forecast.Prospect{}, err
	}
	if t.Kind == "" {
		return last.in.reachValue(last.in.bounds(), t, last.run.Results)
	}
	p := last.in.ofKind(t, last.run.Limits)
	if t.Object != "" && len(p.Limits)+len(p.Unknown) == 0 {
		return p, last.in.noLimit(t, last.run.Limits)
	}
	return p, nil
}

// noLimit returns the error for an object without a limit of the kind, or nil if the limit exists but is too distant to
// be listed.
func (in *inputs) noLimit(t forecast.Threshold, found []forecast.Limit) error {
	for i := range in.volumes.tables {
		if slices.ContainsFunc(in.volumes.tables[i].columns,
			func(u columnUse) bool { return u.kind == t.Kind && u.object == t.Object }) {
			return nil
		}
	}
	var names []string
	for _, l := range found {
		if l.Kind == t.Kind && len(names) < 5 {
			names = append(names, l.Object)
		}
	}
	err := sqlerr.New(sqlerr.UndefinedObject, "%q has no limit of kind %s", t.Object, t.Kind)
	if len(names) == 0 {
		return err.WithHint("See foreshadow.limits_forecast for all limits.")
	}
	return err.WithHint("Objects with such a limit include %s.", strings.Join(names, ", "))
}

// ofKind selects a threshold's limits and lists those with too little history as unknown. Unknown limits below half of
// their capacity are ignored if another limit is known.
func (in *inputs) ofKind(t forecast.Threshold, found []forecast.Limit) forecast.Prospect {
	p := forecast.Prospect{At: in.samples.at, Until: in.samples.at.Add(in.p.LimitHorizon)}
	var small []string
	for _, l := range found {
		switch {
		case l.Kind != t.Kind || t.Object != "" && l.Object != t.Object:
		case l.Note == atBound && t.Object == "" && l.Kind == "check_bound":
			// Many columns stay at such a bound permanently, such as a percentage at 100.
		case l.Note == atBound:
			l.P10, l.P50, l.P90 = in.samples.at, in.samples.at, in.samples.at
			p.Limits = append(p.Limits, l)
		case !in.young(l):
			p.Limits = append(p.Limits, l)
		case t.Object == "" && l.Max > 0 && l.Current < reportShare*l.Max:
			small = append(small, l.Object)
		default:
			p.Unknown = append(p.Unknown, l.Object)
		}
	}

	if len(p.Limits) == 0 {
		p.Unknown = append(p.Unknown, small...)
	}
	return p
}

// young reports whether the history behind a limit is too short to act on.
func (in *inputs) young(l forecast.Limit) bool {
	if l.Note == limits.Reached ||
		slices.Contains([]string{limits.ModelPresent, limits.ModelTrend, limits.ModelPeaks}, l.Basis.Model) {
		return false
	}
	if l.Kind == "connections" { // a load forecast may be trained only since a recent level shift
		return in.samples.age(series.DBConnections.Name) < minDays*day
	}
	if l.Basis.Model == "" {
		return strings.HasSuffix(l.Note, tooLittle)
	}
	return l.Basis.To.Sub(l.Basis.From) < minDays*day
}

// age returns the length of a series' history.
func (s samples) age(id string) time.Duration {
	one := s.series[id]
	first := slices.IndexFunc(one.Values, measured)
	if first < 0 {
		return 0
	}
	return s.at.Sub(one.Start.Add(time.Duration(first) * one.Step))
}

// reachValue forecasts when a sum of series will reach a given value. The answer is consistent with the stored
// forecasts in results, if any.
func (in *inputs) reachValue(b *bounds, t forecast.Threshold, results []forecast.Result) (forecast.Prospect, error) {
	p := forecast.Prospect{At: in.samples.at, Until: in.samples.at.Add(in.p.LimitHorizon)}
	s, err := in.sum(t.Series)
	if err != nil && b.ahead > 0 { // the series did not exist on that past day
		p.Unknown = t.Series[:1]
		return p, nil
	}
	if err != nil {
		return p, err
	}

	ask := limits.Resource{Object: s.Object, Unit: s.Unit, Max: t.Max}
	if t.Of != "" {
		whole, known := in.samples.last(t.Of)
		if !known {
			p.Unknown = []string{t.Of}
			return p, nil
		}
		ask.Max *= whole
	}

	var l forecast.Limit
	if s.Step < day {
		ask.Object = s.ID
		l, err = in.reachByHour(b, ask, s, resultOf(results, s.ID))
	} else {
		l, err = b.reachByDay(ask, s, sumForecasts(t.Series, results))
	}
	if err != nil {
		return p, fmt.Errorf("forecast when %s reaches %g: %w", s.ID, ask.Max, err)
	}

	if len(t.Series) == 1 && b.back == 0 && l.Note != limits.Reached {
		l = in.samples.usage(s.ID).WithTrend(l)
	}
	if l.Note == tooLittle || l.Note == limits.Unknown {
		p.Unknown = []string{s.ID}
		return p, nil
	}
	p.Limits = []forecast.Limit{l}
	return p, nil
}

// sum adds up series of one object.
func (in *inputs) sum(ids []string) (sum forecast.Series, err error) {
	for i, id := range ids {
		s, ok := in.find(id)
		if !ok {
			return sum, in.unknown(id)
		}
		if i == 0 {
			sum = s
			sum.Values = slices.Clone(s.Values)
			continue
		}
		for k := range min(len(sum.Values), len(s.Values)) {
			sum.Values[len(sum.Values)-1-k] += s.Values[len(s.Values)-1-k]
		}
	}
	return sum, nil
}

// reachByHour handles loads. It uses the hourly forecast within its horizon, and the growth of peak hours beyond it.
func (in *inputs) reachByHour(b *bounds, ask limits.Resource, s forecast.Series, hours *forecast.Result) (forecast.Limit,
	error) {
	unknown := forecast.Limit{Object: ask.Object, Unit: ask.Unit, Max: ask.Max, Note: tooLittle}
	now, known := in.samples.recent(s.ID)
	if !known || in.samples.age(s.ID) < minDays*day {
		return unknown, nil
	}
	if hours == nil && b.ahead == 0 {
		r, err := in.forecast(s, int(in.p.LoadHorizon/s.Step), in.p.Level)
		if err != nil {
			return unknown, err
		}
		hours = &r
	}
	return b.busy(ask, s.ID, now, hours)
}

// reachByDay handles amounts. It uses the stored forecast, which may be nil, within its horizon, and the model beyond
// it.
func (b *bounds) reachByDay(ask limits.Resource, s forecast.Series, stored *forecast.Fan) (forecast.Limit, error) {
	last := lastKnown(s.Values)
	far, err := b.reach(ask, s, count(s.Values), last)
	if err != nil {
		return far, err
	}
	if far.Note == tooLittle && b.back == 0 && last >= ask.Max {
		far.P10, far.P50, far.P90, far.Note = b.samples.at, b.samples.at, b.samples.at, limits.Reached
		return far, nil
	}
	if stored == nil || far.Note == tooLittle || far.Note == limits.Reached {
		return far, nil
	}

	near, end := limits.Reach(ask, s, *stored), stored.Points[len(stored.Points)-1].At
	for _, date := range []struct{ near, far *time.Time }{
		{&near.P10, &far.P10}, {&near.P50, &far.P50}, {&near.P90, &far.P90},
	} {
		switch {
		case !date.near.IsZero():
			*date.far = *date.near
		case !date.far.IsZero() && date.far.Before(end): // the models can differ slightly
			*date.far = end
		}
	}
	return far, nil
}

// sumForecasts sums the stored forecasts of several series, or returns nil if one is missing.
func sumForecasts(ids []string, results []forecast.Result) *forecast.Fan {
	var sum *forecast.Fan
	for _, id := range ids {
		r := resultOf(results, id)
		if r == nil || len(r.Points) == 0 {
			return nil
		}
		if sum == nil {
			sum = &forecast.Fan{Result: *r, Quantiles: make([]forecast.Quantiles, len(r.Points))}
		}
		for k, p := range r.Points[:min(len(r.Points), len(sum.Quantiles))] {
			q, to := r.Quantiles(p), &sum.Quantiles[k]
			to.P10, to.P50, to.P90 = to.P10+q.P10, to.P50+q.P50, to.P90+q.P90
		}
	}
	return sum
}

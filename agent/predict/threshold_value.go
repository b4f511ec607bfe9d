package predict

import (
	"fmt"
	"slices"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
)

// reachValue forecasts when a sum of series will reach a given value. The answer is consistent with the stored
// forecasts in results, if any.
func (in *inputs) reachValue(b *bounds, t forecast.Threshold, results []forecast.Result) (forecast.Prospect, error) {
	p := in.newProspect()
	s, err := in.sumSeries(t.Series)
	if err != nil && b.ahead > 0 { // the series did not exist on that past day
		return in.newProspect(t.Series[0]), nil
	}
	if err != nil {
		return p, err
	}

	resource := limits.Resource{Object: s.Object, Unit: s.Unit, Max: t.Max}
	if t.Of != "" {
		capacity, known := in.samples.last(t.Of)
		if !known {
			return in.newProspect(t.Of), nil
		}
		resource.Max *= capacity
	}

	var l forecast.Limit
	if s.Step < day {
		resource.Object = s.ID
		l, err = in.reachByHour(b, resource, s, resultOf(results, s.ID))
	} else {
		l, err = b.reachByDay(resource, s, sumForecasts(t.Series, results))
	}
	if err != nil {
		return p, fmt.Errorf("forecast when %s reaches %g: %w", s.ID, resource.Max, err)
	}

	if len(t.Series) == 1 && b.back == 0 && l.Note != limits.Reached {
		l = in.samples.usage(s.ID).WithTrend(l)
	}
	if l.Note == noteShortHistory || l.Note == limits.Unknown {
		return in.newProspect(s.ID), nil
	}
	p.Limits = []forecast.Limit{l}
	return p, nil
}

// sumSeries adds up series of one object, aligned at their last values.
func (in *inputs) sumSeries(ids []string) (sum forecast.Series, err error) {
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
func (in *inputs) reachByHour(
	b *bounds, resource limits.Resource, s forecast.Series, hours *forecast.Result,
) (forecast.Limit, error) {
	unknown := forecast.Limit{Object: resource.Object, Unit: resource.Unit, Max: resource.Max, Note: noteShortHistory}
	current, known := in.samples.recent(s.ID)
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
	return b.busy(resource, s.ID, current, hours)
}

// reachByDay handles amounts. It uses the stored forecast, which may be nil, within its horizon, and the model beyond
// it.
func (b *bounds) reachByDay(resource limits.Resource, s forecast.Series, stored *forecast.Fan) (forecast.Limit, error) {
	last := lastKnown(s.Values)
	l, err := b.reach(resource, s, count(s.Values), last)
	if err != nil {
		return l, err
	}
	if l.Note == noteShortHistory && b.back == 0 && last >= resource.Max {
		l.P10, l.P50, l.P90, l.Note = b.samples.at, b.samples.at, b.samples.at, limits.Reached
		return l, nil
	}
	if stored == nil || l.Note == noteShortHistory || l.Note == limits.Reached {
		return l, nil
	}

	fromStored := limits.Reach(resource, s, *stored)
	storedEnd := stored.Points[len(stored.Points)-1].At
	l.P10 = reconcileDate(fromStored.P10, l.P10, storedEnd)
	l.P50 = reconcileDate(fromStored.P50, l.P50, storedEnd)
	l.P90 = reconcileDate(fromStored.P90, l.P90, storedEnd)
	return l, nil
}

// reconcileDate prefers the date from the stored forecast. The long-range model can differ slightly, but must not give
// a date within a stored forecast that has none.
func reconcileDate(stored, longRange, storedEnd time.Time) time.Time {
	if !stored.IsZero() {
		return stored
	}
	if !longRange.IsZero() && longRange.Before(storedEnd) {
		return storedEnd
	}
	return longRange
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

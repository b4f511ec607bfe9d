// Package limits finds the dates at which a given forecast reaches a maximum.
package limits

import (
	"math"
	"slices"
	"time"

	"foreshadow/forecast"
)

// Notes of a Limit.
const (
	NoneInSight = "no limit in sight"
	Reached     = "reached"
	Unlikely    = "more likely not within the horizon"
	Unknown     = "no values"
)

// ModelPresent is the model name of dates that need no forecast.
const ModelPresent = "the present"

// Resource is a resource with its maximum, in the unit of the series.
type Resource struct {
	Kind, Object, Unit string
	Max                float64
}

// Reach returns when a series will reach the maximum. P10, the early date, is when the forecast's 90th percentile
// reaches it, P50 when the median does, and P90 when the 10th percentile does. Dates are interpolated within a step,
// and are zero beyond the forecast.
func Reach(ask Resource, s forecast.Series, fan forecast.Fan) forecast.Limit {
	limit := forecast.Limit{Kind: ask.Kind, Object: ask.Object, Unit: ask.Unit, Max: ask.Max, Current: math.NaN(),
		Basis: fan.Basis()}
	at := s.End()
	for i, v := range slices.Backward(s.Values) {
		if forecast.Finite(v) {
			limit.Current, at = v, s.Start.Add(time.Duration(i)*s.Step)
			break
		}
	}

	switch {
	case math.IsNaN(limit.Current):
		limit.Note = Unknown
		return limit
	case limit.Current >= ask.Max:
		limit.P10, limit.P50, limit.P90, limit.Note = at, at, at, Reached
		return limit
	}

	limit.P10 = crossing(ask.Max, at, limit.Current, fan, func(q forecast.Quantiles) float64 { return q.P90 })
	limit.P50 = crossing(ask.Max, at, limit.Current, fan, func(q forecast.Quantiles) float64 { return q.P50 })
	limit.P90 = crossing(ask.Max, at, limit.Current, fan, func(q forecast.Quantiles) float64 { return q.P10 })
	switch {
	case limit.P10.IsZero() && limit.P50.IsZero() && limit.P90.IsZero():
		limit.Note = NoneInSight
	case limit.P50.IsZero():
		limit.Note = Unlikely
	}
	return limit
}

// crossing returns when a quantile first reaches the maximum, or zero.
func crossing(ceiling float64, from time.Time, last float64, fan forecast.Fan,
	of func(forecast.Quantiles) float64) time.Time {
	for i, q := range fan.Quantiles {
		v, at := of(q), fan.Points[i].At
		if v >= ceiling {
			if v > last && at.After(from) {
				share := (ceiling - last) / (v - last)
				at = from.Add(time.Duration(share * float64(at.Sub(from))))
			}
			return at
		}
		last, from = v, at
	}
	return time.Time{}
}

package findings

import (
	"slices"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
)

// ModelMeasured is the model name of the dates of Extrapolate.
const ModelMeasured = "measured growth"

// Extrapolate dates a limit by the growth of its readings over the last 1, 3, 7, 14 and 28 days. The fastest rate gives
// the early date, so that a new rise is not averaged away. It returns false if the readings span less than half a day.
func Extrapolate(l forecast.Limit, u limits.Usage, room float64) (forecast.Limit, bool) {
	var rates []float64
	last := u[len(u)-1]
	for _, days := range []time.Duration{1, 3, 7, 14, 28} {
		if older := u.Between(time.Time{}, last.At.Add(day/2-days*day)); len(older) > 0 {
			from := older[len(older)-1]
			rates = append(rates, (last.Value-from.Value)/last.At.Sub(from.At).Seconds())
		}
	}
	if len(rates) == 0 {
		return l, false
	}

	slices.Sort(rates)
	l.P10 = reachedAt(last.At, room, rates[len(rates)-1], 3*horizon)
	l.P50 = reachedAt(last.At, room, rates[len(rates)/2], 3*horizon)
	l.P90 = reachedAt(last.At, room, rates[0], 3*horizon)
	l.Basis = forecast.UntestedBasis(ModelMeasured, u[0].At, last.At)
	return l, true
}

// reachedAt returns when some room is used up at a rate per second, or zero if that takes too long.
func reachedAt(now time.Time, room, rate float64, longest time.Duration) time.Time {
	if rate <= 0 || room/rate > longest.Seconds() {
		return time.Time{}
	}
	return now.Add(time.Duration(max(room, 0) / rate * float64(time.Second)))
}

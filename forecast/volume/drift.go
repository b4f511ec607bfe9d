package volume

import (
	"cmp"
	"math"
	"slices"

	"foreshadow/forecast"
)

// byDrift forecasts a series without a regular growth rate: bursts between pauses, or a level that fluctuates or falls.
// The forecast median is the median of three robust slopes and of the damped recent pace. Quantiles come from the
// changes observed over the same number of steps. recent holds the values since the last change of rate, without
// isolated drops.
func byDrift(values, recent []float64, horizon int) curve {
	at, year, lately := knots(horizon), lastSteps(recent, window), lastSteps(recent, lastWeeks*week+1)
	paths := [][]float64{drift(year, at), medianChange(year, at), drift(lastSteps(recent, 2*window), at)}
	median, perStep := make([]float64, len(at)), batchPace(values)
	for i, k := range at {
		fading := (lately[len(lately)-1] - lately[0]) * (1 - math.Exp(-float64(k)/float64(len(lately))))
		median[i] = cmp.Or(perStep*float64(k), forecast.Median([]float64{paths[0][i], paths[1][i], paths[2][i], fading}))
	}
	unsteady := unsteadiness(values)
	return func(p float64) []float64 {
		out, z, width := slices.Clone(median), logisticQuantile(p), 0.0
		for i := 0; i < len(at) && z != 0; i++ {
			least := math.Abs(z*median[i]) * max(minUncertainty(at[i]), 1-float64(len(values))/minKnownPoints,
				unsteady*min(1, float64(at[i])/(minWeeks*week)))
			width = max(width, least, seenWidth(values, at[i], median[i], p)) // never narrows with the horizon
			out[i] += math.Copysign(width, z)
		}
		return interpolate(at, out, horizon)
	}
}

// unsteadiness returns the relative uncertainty of a growth rate whose history is too short for the rate model, and
// otherwise 0. The more a day differs from the same weekday before, the more the rate changes over months.
func unsteadiness(values []float64) float64 {
	if len(values) > minWeeks*week || !slices.IsSorted(values) {
		return 0
	}
	daily := differences(values, 1)
	return min(0.7, 2*meanAbs(differences(daily, week))/max(meanAbs(daily), tiny))
}

// minKnownPoints is the number of values from which the growth rate is considered known.
const minKnownPoints = 30

// minUncertainty returns the minimum relative uncertainty of the growth over k steps, since rates change over time.
func minUncertainty(k int) float64 { return 0.15 * math.Sqrt(float64(k)/window) }

// unknownShare is the uncertainty after one step if no change was observed.
const unknownShare = 0.1

// seenWidth returns the distance from the expected change over k steps to a quantile of the observed changes. Beyond
// half of the history, they are extrapolated linearly. Few of them are independent, so the distance has a floor
// proportional to their mean absolute deviation.
func seenWidth(values []float64, k int, expected, p float64) float64 {
	lag, z := reach(values, k), logisticQuantile(p)
	if lag == 0 {
		return math.Abs(z) * unknownShare * values[0] * math.Sqrt(float64(k))
	}
	off := differences(values, lag)
	for i := range off {
		off[i] = math.Copysign(1, z) * (off[i]*float64(k)/float64(lag) - expected)
	}
	return max(1.4*math.Abs(z)*meanAbs(off), forecast.Nth(off, forecast.ConformalRank(len(off), max(p, 1-p))-1))
}

// drop is the fraction that must disappear in one step to count as a purge.
const drop = 0.1

// withoutDrops removes isolated drops by shifting earlier values, so that slopes reflect the growth around them.
// Frequent drops are part of the pattern and are kept. If they have stopped, only the values since the last one are
// returned.
func withoutDrops(values []float64) []float64 {
	at := drops(values)
	if n := len(at); n >= minRepeats && len(values)-at[n-1] > max(stoppedAfter*(at[n-1]-at[0])/(n-1), 30) {
		return values[at[n-1]:] // the purge job has stopped
	}
	if len(at) == 0 || len(at) >= minRepeats*max(1, len(values)/window) || len(at)*oftenDays > len(values) {
		return values
	}
	out := slices.Clone(values)
	for _, t := range at {
		by := values[t] - values[t-1]
		for i := range t {
			out[i] += by
		}
	}
	return out
}

// Drops are frequent if there are minRepeats or more per year, or more than one per oftenDays. They have stopped after
// stoppedAfter times their usual interval.
const (
	minRepeats   = 3
	oftenDays    = 90
	stoppedAfter = 3
)

// fewTimes is the number of weeks in which a change must occur to escape clipping.
const fewTimes = 4

// drift extrapolates the winsorized mean weekly change, so that weekend purges count toward the growth. With few values
// it uses the change per step. Changes expected less than once within the horizon, or seen only a few times, are
// clipped, because the median path has none.
func drift(values []float64, at []int) []float64 {
	lag := week
	if len(values) <= lastWeeks*week {
		lag = 1
	}
	var changes []float64
	for t := len(values) - 1; t >= lag; t -= lag {
		changes = append(changes, values[t]-values[t-lag])
	}

	out := make([]float64, len(at))
	if len(changes) == 0 {
		return out
	}
	slices.Sort(changes)
	n := float64(len(changes))
	for i, k := range at {
		ahead := float64(k) / float64(lag)
		rare := min(max(1/ahead, fewTimes/n), 0.5)
		lo, hi := forecast.QuantileOfSorted(changes, rare), forecast.QuantileOfSorted(changes, 1-rare)
		for _, c := range changes {
			out[i] += min(max(c, lo), hi) / n * ahead
		}
	}
	return out
}

// medianChange returns the median change over each number of steps, extrapolated linearly beyond half of the history.
func medianChange(values []float64, at []int) []float64 {
	out := make([]float64, len(at))
	for i, k := range at {
		lag := reach(values, k)
		if lag > 0 {
			out[i] = forecast.Median(differences(values, lag)) * float64(k) / float64(lag)
		}
	}
	return out
}

// reach limits a lag to half of the history, so that there are enough changes to compare.
func reach(values []float64, k int) int { return min(k, len(values)/2) }

func differences(values []float64, lag int) []float64 {
	out := make([]float64, 0, len(values))
	for t := lag; t < len(values); t++ {
		out = append(out, values[t]-values[t-lag])
	}
	return out
}

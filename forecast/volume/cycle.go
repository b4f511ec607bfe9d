package volume

import (
	"math"
	"slices"

	"foreshadow/forecast"
)

// drops returns the steps at which the amount fell by more than the fraction drop.
func drops(values []float64) []int {
	var at []int
	for t := 1; t < len(values); t++ {
		if values[t] < (1-drop)*values[t-1] {
			at = append(at, t)
		}
	}
	return at
}

// interval returns the mean distance between the given steps if they are regular enough to come from a scheduled job
// and the next one is not overdue, and 0 otherwise. jitter is the largest deviation from the mean.
func interval(at []int, steps int) (period, jitter float64) {
	if len(at) < minRepeats {
		return 0, 0
	}
	period = float64(at[len(at)-1]-at[0]) / float64(len(at)-1)
	for i := range at[1:] {
		jitter = max(jitter, math.Abs(float64(at[i+1]-at[i])-period))
	}
	if jitter > 0.2*period+1 || float64(steps-at[len(at)-1]) > 1.2*period+1 {
		return 0, 0
	}
	return period, jitter
}

// archived returns the period of the last year's regular drops, or 0, and the values since the first drop.
func archived(values []float64) (period float64, since []float64) {
	values = lastSteps(values, window)
	at := drops(values)
	if period, _ = interval(at, len(values)); period == 0 {
		return 0, nil
	}
	return period, values[at[0]:]
}

// byCycle repeats the last period, plus the median growth from one period to the next.
func byCycle(values []float64, period float64, horizon int) curve {
	changes := differences(values, int(math.Round(period)))
	left, last := forecast.Median(changes), len(values)-1
	for i := range changes {
		changes[i] -= left
	}
	deviation := math.Sqrt(dot(changes, changes) / float64(len(changes)))
	return func(p float64) []float64 {
		out := make([]float64, horizon)
		for k := range out {
			periods := math.Ceil(float64(k+1) / period)
			then := values[max(0, last+k+1-int(math.Round(periods*period)))]
			out[k] = then - values[last] + left*periods + logisticQuantile(p)*lowerWidth*deviation*math.Sqrt(periods)
		}
		return out
	}
}

// batches are the bulk loads of a series.
type batches struct {
	at    []int // the step at which each begins
	sizes []float64
	rest  []float64 // the series without the batches
}

// A load within batchSteps of another continues it. Recent batches may differ in size by at most maxBatchRatio.
const (
	batchSteps    = 4
	maxBatchRatio = 4
)

// findBatches finds the steps whose growth exceeds meanSteps times the mean change, and reports whether they are of
// similar size. It keeps those of the last year, plus older ones up to a total of four, because three evenly spaced
// ones can occur by chance.
func findBatches(values []float64, meanSteps float64) (batches, bool) {
	changes := differences(values, 1)
	threshold, usual := meanSteps*meanAbs(lastSteps(changes, window)), forecast.Median(lastSteps(changes, window))
	b := batches{rest: slices.Clone(values)}
	last, loaded := -batchSteps, 0.0
	for i, c := range changes {
		if c > threshold && i-last >= batchSteps {
			b.at, b.sizes = append(b.at, i+1), append(b.sizes, 0)
		}
		if c > threshold {
			last = i
		}
		// A load that straddles two steps leaves a smaller part beside the large one.
		if i-last <= 1 {
			part := max(c-usual, 0)
			if i == last && b.at[len(b.at)-1] == i+1 && i > 0 {
				before := max(changes[i-1]-usual, 0)
				b.rest[i] -= before
				part += before
			}
			b.sizes[len(b.sizes)-1] += part
			loaded += part
		}
		b.rest[i+1] -= loaded
	}

	for len(b.at) > minRepeats+1 && b.at[0] < len(values)-window {
		b.at, b.sizes = b.at[1:], b.sizes[1:]
	}
	if len(b.at) < minRepeats {
		return b, false
	}
	recent := lastSteps(b.sizes, minRepeats)
	return b, slices.Max(recent) <= maxBatchRatio*slices.Min(recent)
}

// byBatches forecasts a series with monthly, quarterly or other periodic loads as their schedule plus the growth of the
// remainder. It returns nil for other series. Weekly loads need no schedule, because the rate model handles weekdays.
func byBatches(values []float64, horizon int) curve {
	for _, meanSteps := range []float64{8, 3} {
		b, similar := findBatches(values, meanSteps)
		period, jitter := interval(b.at, len(values))
		if similar && period > 1.5*week && (len(b.at) > minRepeats || jitter <= 2) {
			return b.schedule(period, jitter, horizon)
		}
	}
	return nil
}

// schedule repeats the last batches. Upper quantiles expect each batch early and large, lower ones late and small.
func (b batches) schedule(period, jitter float64, horizon int) curve {
	rest, n := byTrend(b.rest, horizon), len(b.sizes)
	size, slope := forecast.Median(b.sizes[n-minRepeats:]), 0.0
	if slices.IsSorted(b.sizes) {
		size, slope = b.sizes[n-1], forecast.Median(differences(b.sizes, 1))
	}
	deviation := meanAbs(differences(b.sizes, 1))
	return func(p float64) []float64 {
		out, z := rest(p), logisticQuantile(p)
		since := float64(len(b.rest)-1-b.at[n-1]) + max(-1, min(z, 1))*math.Ceil(jitter)
		for k := range out {
			count := max(0, math.Floor((since+float64(k+1)+0.5)/period))
			width := math.Hypot(lowerWidth*deviation*math.Sqrt(count), count*size*minUncertainty(k+1))
			out[k] += max(0, count*size+slope*count*(count+1)/2+z*width)
		}
		return out
	}
}

// batchPace returns the mean growth per step of a series that grows almost only through similar loads at irregular
// times, and 0 for other series.
func batchPace(values []float64) float64 {
	values = lastSteps(values, window)
	b, similar := findBatches(values, 8)
	if !similar || len(b.at) <= minRepeats || slices.Max(b.sizes) > maxBatchRatio*slices.Min(b.sizes) ||
		meanAbs(differences(b.rest, 1)) > 0.1*meanAbs(differences(values, 1)) {
		return 0
	}
	first, last := b.at[0], b.at[len(b.at)-1]
	return (values[last-1] - values[first-1]) / float64(last-first)
}

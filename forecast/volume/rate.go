package volume

import (
	"math"
	"slices"

	"foreshadow/forecast"
)

// Bounds of the series that the rate model accepts.
const (
	minWeeks     = 8
	growingShare = 0.75 // of the weeks of the last half year must have grown
	lostByWeek   = 0.02 // of their growth may have been lost in other weeks,
	lostByDay    = 0.25 // or on other days
)

// weeklyChanges returns the changes of up to pastWeeks whole weeks, the last week first.
func weeklyChanges(values []float64) []float64 {
	var weeks []float64
	for t := len(values) - 1; t >= week && len(weeks) < pastWeeks; t -= week {
		weeks = append(weeks, values[t]-values[t-week])
	}
	return weeks
}

// growsRegularly reports whether a series has a rate of growth, as opposed to bursts or a level that fluctuates.
func growsRegularly(values []float64) bool {
	weeks := weeklyChanges(lastSteps(values, window/2+1))
	growing := len(slices.DeleteFunc(slices.Clone(weeks), func(w float64) bool { return w <= 0 }))
	return len(weeks) >= minWeeks && float64(growing) >= growingShare*float64(len(weeks)) &&
		lostShare(weeks) <= lostByWeek && lostShare(differences(lastSteps(values, window/2+1), 1)) <= lostByDay
}

// lostShare is the sum of the negative changes relative to that of the positive ones.
func lostShare(changes []float64) float64 {
	var gained, lost float64
	for _, c := range changes {
		gained, lost = gained+max(c, 0), lost+max(-c, 0)
	}
	return lost / max(gained, tiny)
}

// launchWeeks are left out at the beginning of a history, because an initial load or a launch says nothing of the rate.
const launchWeeks = 4

// The widths of intervals were chosen so that a tenth of the outcomes lie beyond each of p10 and p90, over series of
// several kinds together (docs/benchmarks.md).
const (
	lowerWidth = 1.2 // times the standard deviation of the process
	upperWidth = 0.8
	riseWidth  = 1.8  // times the yearly rise, after one year
	smallRise  = 0.03 // is chance
	usualRise  = 0.4  // at most, while the history is too short to show the yearly rise
)

// byRate forecasts the growth of each week with a Gaussian process on the square root of the weekly growth, and
// divides each week among its days as the last weeks were divided.
// recent are the values since the last change of pace, without single drops.
func byRate(values, recent []float64, horizon int) curve {
	weeks := weeklyChanges(recent)
	if len(weeks) < pastWeeks {
		weeks = weeks[:max(len(weeks)-launchWeeks, minWeeks)]
	}
	roots := withoutOutliers(weeks)
	ahead := min((horizon+week-1)/week, futureWeeks)
	mean, deviation, noise := regress(roots, ahead)
	shares, daily := weekdays(recent)
	median, relative := make([]float64, horizon), make([]float64, horizon)
	var total float64
	for k := range median {
		w := k / week
		relative[k] = deviation[min(w, ahead-1)]
		if w >= futureWeeks { // the last year that the process forecasts is repeated
			w = futureWeeks - yearWeeks + (w-futureWeeks)%yearWeeks
		}
		root := max(mean[w], 0)
		growth := (square(root+noise) + square(max(root-noise, 0))) / 2 // the mean of a square exceeds its median
		median[k] = total + shares[k%week]*growth
		relative[k] *= 2 / math.Sqrt(max((total+growth)/float64(k/week+1), tiny))
		relative[k] = max(relative[k], drifting(k+1)/5)
		if k%week == week-1 {
			total += growth
		}
	}
	rise := yearlyRise(roots)
	var loaded, purged float64 // per step, by the bulk loads and drops that the process does not see
	for i, w := range weeklyChanges(values)[:len(roots)] {
		off := (w - square(roots[i])) / float64(week*len(roots))
		loaded, purged = loaded+max(off, 0), purged+max(-off, 0)
	}
	return func(p float64) []float64 {
		out, z := make([]float64, horizon), score(p)
		for k, m := range median {
			width, accidents := lowerWidth*relative[k], purged
			if z > 0 {
				accidents = loaded
				width = math.Hypot(upperWidth*relative[k], riseWidth*rise*math.Sqrt(float64(k+1)/window))
			}
			other := z * (daily + accidents*float64(k+1))
			out[k] = m + math.Copysign(math.Hypot(m*(square(max(1+z*width/2, 0))-1), other), z)
		}
		return out
	}
}

// outlier is how many usual deviations a week may lie from the median of the nine weeks around it.
const outlier = 7

// withoutOutliers returns the square roots of the weeks' growth, with bulk loads and outages clipped.
func withoutOutliers(weeks []float64) []float64 {
	roots, around, off := make([]float64, len(weeks)), make([]float64, len(weeks)), make([]float64, len(weeks))
	for i, w := range weeks {
		roots[i] = math.Sqrt(max(w, 0))
	}
	for i, r := range roots {
		around[i] = forecast.Median(roots[max(0, i-4):min(len(roots), i+5)])
		off[i] = math.Abs(r - around[i])
	}
	limit := outlier * forecast.SelectQuantile(off, 0.75)
	for i, r := range roots {
		by := max(limit, around[i]/10)
		roots[i] = min(max(r, around[i]-by), around[i]+by)
	}
	return roots
}

// yearlyRise is the root mean square of the logarithm of the factor by which each quarter's growth exceeded that of a
// year before. A rate that has risen before tends to rise again by more than the process expects. Within the first
// year the variation from week to week stands in: tables that machines fill are steadier than those that people fill.
func yearlyRise(roots []float64) float64 {
	const quarter = yearWeeks / 4
	var sum, quarters float64
	for at := 0; at+yearWeeks+quarter/2 < len(roots); at += quarter {
		var now, before float64
		for i := at; i < at+quarter && i+yearWeeks < len(roots); i++ {
			now, before = now+square(roots[i]), before+square(roots[i+yearWeeks])
		}
		sum += square(min(max(math.Log(now/max(before, tiny))-smallRise, 0), 1))
		quarters++
	}
	if quarters == 0 {
		return min(0.02+6*meanAbs(differences(roots, 1))/max(meanAbs(roots), tiny), usualRise)
	}
	return math.Sqrt(sum / quarters)
}

// weekdays returns the median share of a week's growth that has arrived by each of its days, over the last quarter,
// and the usual deviation from these shares in units of the series.
func weekdays(values []float64) (shares [week]float64, deviation float64) {
	var off []float64
	for d := range shares {
		var seen, totals []float64
		for t := len(values) - 1 - week; t >= 0 && len(seen) < yearWeeks/4; t -= week {
			if total := values[t+week] - values[t]; total > 0 {
				seen, totals = append(seen, (values[t+d+1]-values[t])/total), append(totals, total)
			}
		}
		shares[d] = forecast.Median(seen)
		for i, share := range seen {
			off = append(off, math.Abs(share-shares[d])*totals[i])
		}
	}
	return shares, forecast.Quantile(off, 0.75)
}

// pace returns the values since a lasting change of pace, because older growth says nothing about the future: at
// least so many weeks in a row that each grew twice as fast as nearly all weeks before, or half as fast. A change that
// also occurred a year earlier is a season. Without such a change it returns all values.
func pace(values []float64, lasting int) []float64 {
	const faster = 2
	weeks := weeklyChanges(values)
	for k := lasting; k <= len(weeks)-lastWeeks; k++ {
		least, most := slices.Min(weeks[:k]), slices.Max(weeks[:k])
		changed := func(before float64) bool {
			return least > faster*max(before, 0) && most < faster*least || most >= 0 && faster*most < before
		}
		var slower, quicker int
		for _, before := range weeks[k:] {
			if changed(before) && before < least {
				slower++
			} else if changed(before) {
				quicker++
			}
		}
		season := k < yearWeeks/2 && yearWeeks+k <= len(weeks) && !changed(forecast.Median(weeks[yearWeeks:yearWeeks+k]))
		if 10*max(slower, quicker) >= 9*len(weeks[k:]) && !season {
			return values[len(values)-1-k*week:]
		}
	}
	return values
}

// tiny replaces a divisor of zero.
const tiny = 1e-12

func square(v float64) float64 { return v * v }

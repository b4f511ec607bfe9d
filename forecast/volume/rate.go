package volume

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"

	"foreshadow/forecast"
)

// Requirements for the rate model.
const (
	minWeeks        = 8
	minGrowingShare = 0.75 // minimum fraction of growing weeks in the last half year
	maxWeeklyLoss   = 0.02 // maximum weekly losses, relative to gains
	maxDailyLoss    = 0.25 // maximum daily losses, relative to gains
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
	halfYear := lastSteps(values, window/2+1)
	weeks := weeklyChanges(halfYear)
	growing := len(slices.DeleteFunc(slices.Clone(weeks), func(w float64) bool { return w <= 0 }))
	if len(weeks) < minWeeks || float64(growing) < minGrowingShare*float64(len(weeks)) {
		return false
	}
	return lossRatio(weeks) <= maxWeeklyLoss && lossRatio(differences(halfYear, 1)) <= maxDailyLoss
}

// lossRatio is the sum of the negative changes relative to that of the positive ones.
func lossRatio(changes []float64) float64 {
	var gained, lost float64
	for _, c := range changes {
		gained, lost = gained+max(c, 0), lost+max(-c, 0)
	}
	return lost / max(gained, tiny)
}

// launchWeeks are skipped at the start of a history, because an initial load or a launch does not reflect the rate.
const launchWeeks = 4

// The interval widths were chosen so that 10% of outcomes fall beyond each of p10 and p90, across several kinds of
// series (docs/reference/benchmarks.md).
const (
	lowerWidth = 1.2 // times the standard deviation of the process
	upperWidth = 0.8
	riseWidth  = 1.8  // times the yearly rise, after one year
	smallRise  = 0.03 // a rise up to this is noise
	usualRise  = 0.4  // cap while the history is too short to show the yearly rise
)

// byRate forecasts weekly growth with a Gaussian process on its square root, and distributes each week over its days as
// in recent weeks. recent holds the values since the last change of rate, without isolated drops.
func byRate(values, recent []float64, horizon int) curve {
	weeks := weeklyChanges(recent)
	if len(weeks) < pastWeeks {
		weeks = weeks[:max(len(weeks)-launchWeeks, minWeeks)]
	}

	roots := clippedRoots(weeks)
	shares, dailyDeviation := weekdayShares(recent)
	median, relativeDeviation := medianGrowth(roots, shares, horizon)
	rise, compounded := yearlyRise(roots), compoundGrowth(roots, horizon)
	loaded, purged := bulkChanges(values, roots)

	return func(p float64) []float64 {
		out, z := make([]float64, horizon), logisticQuantile(p)
		for k, m := range median {
			days := float64(k + 1)
			width, bulk := lowerWidth*relativeDeviation[k], purged
			if z > 0 {
				width = math.Hypot(upperWidth*relativeDeviation[k], riseWidth*rise*math.Sqrt(days/window))
				bulk = loaded
			}

			// The error of the rate is symmetric in its square root, and independent of the other errors.
			rateError := m * (square(max(1+z*width/2, 0)) - 1)
			otherError := z * (dailyDeviation + bulk*days)
			out[k] = m + math.Copysign(math.Hypot(rateError, otherError), z)
			if z > 0 {
				out[k] = max(out[k], m+z*(compounded[k]-m))
			}
		}
		return out
	}
}

// medianGrowth returns the cumulative growth up to each day of the horizon, and its relative standard deviation. roots
// are the square roots of past weekly growth, and shares distribute a week over its days.
func medianGrowth(roots []float64, shares [week]float64, horizon int) (median, relativeDeviation []float64) {
	weeksAhead := min((horizon+week-1)/week, futureWeeks)
	mean, deviation, noise := regress(roots, weeksAhead)

	median, relativeDeviation = make([]float64, horizon), make([]float64, horizon)
	var total float64 // growth in the completed weeks
	for k := range median {
		w, weekday := k/week, k%week
		modelWeek := w
		if w >= futureWeeks { // repeat the last forecast year
			modelWeek = futureWeeks - yearWeeks + (w-futureWeeks)%yearWeeks
		}
		root := max(mean[modelWeek], 0)
		growth := (square(root+noise) + square(max(root-noise, 0))) / 2 // the mean of a square exceeds its median
		median[k] = total + shares[weekday]*growth

		// Squaring a value doubles its relative deviation.
		averageRoot := math.Sqrt(max((total+growth)/float64(w+1), tiny))
		relativeDeviation[k] = max(deviation[min(w, weeksAhead-1)]*(2/averageRoot), minUncertainty(k+1)/5)

		if weekday == week-1 {
			total += growth
		}
	}
	return median, relativeDeviation
}

// bulkChanges returns the daily average of the bulk loads and purges that were clipped from roots, and that the process
// therefore does not see.
func bulkChanges(values, roots []float64) (loaded, purged float64) {
	for i, change := range weeklyChanges(values)[:len(roots)] {
		clipped := (change - square(roots[i])) / float64(week*len(roots))
		loaded += max(clipped, 0)
		purged += max(-clipped, 0)
	}
	return loaded, purged
}

// maxWeeklyRise caps compounding at about 25% a month.
const maxWeeklyRise = 0.05

// compoundGrowth returns an upper estimate of the growth up to each step, if the last year's rate rose exponentially
// and does so for another year. It returns zeros if the rise is not significant. Real rates seldom keep rising, so this
// only widens the interval.
func compoundGrowth(roots []float64, horizon int) []float64 {
	out := make([]float64, horizon)
	var weeks, logs []float64
	for i, root := range roots[:min(len(roots), yearWeeks)] {
		if root > 0 {
			weeks, logs = append(weeks, -float64(i)-0.5), append(logs, 2*math.Log(root))
		}
	}
	if len(logs) < minWeeks {
		return out
	}

	level, rise := stat.LinearRegression(weeks, logs, nil, false)
	unexplained := max(0, stat.Variance(logs, nil)/stat.Variance(weeks, nil)-square(rise))
	standardError := math.Sqrt(unexplained / float64(len(logs)-2))
	if rise <= max(3*standardError, smallRise/yearWeeks) {
		return out
	}

	// Take the upper end of both estimates.
	level += standardError * float64(len(logs)) / 2
	rise = min(1.05*rise+1.5*standardError, maxWeeklyRise)
	total := 0.0
	for k := range out {
		total += math.Exp(level+rise*min(float64(k+1)/week, yearWeeks)) / week
		out[k] = total
	}
	return out
}

// outlier is the number of typical deviations by which a week may differ from the median of the nine weeks around it.
const outlier = 7

// clippedRoots returns the square roots of the weeks' growth, with bulk loads and outages clipped.
func clippedRoots(weeks []float64) []float64 {
	roots := make([]float64, len(weeks))
	for i, w := range weeks {
		roots[i] = math.Sqrt(max(w, 0))
	}

	localMedian, distances := make([]float64, len(weeks)), make([]float64, len(weeks))
	for i, r := range roots {
		localMedian[i] = forecast.Median(roots[max(0, i-4):min(len(roots), i+5)])
		distances[i] = math.Abs(r - localMedian[i])
	}

	limit := outlier * forecast.SelectQuantile(distances, 0.75)
	for i, r := range roots {
		margin := max(limit, localMedian[i]/10)
		roots[i] = min(max(r, localMedian[i]-margin), localMedian[i]+margin)
	}
	return roots
}

// yearlyRise returns the root mean square of the log year-over-year increases in quarterly growth. A rate that has
// risen before tends to rise again by more than the process expects. In the first year, week-to-week variation is used
// instead, because machine-filled tables are steadier than those that people fill.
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

// weekdayShares returns the median cumulative share of a week's growth on each of its days over the last quarter, and
// the typical deviation from these shares in the series' unit.
func weekdayShares(values []float64) (shares [week]float64, deviation float64) {
	var distances []float64
	for d := range shares {
		var seen, totals []float64
		for t := len(values) - 1 - week; t >= 0 && len(seen) < yearWeeks/4; t -= week {
			if total := values[t+week] - values[t]; total > 0 {
				seen, totals = append(seen, (values[t+d+1]-values[t])/total), append(totals, total)
			}
		}
		shares[d] = forecast.Median(seen)
		for i, share := range seen {
			distances = append(distances, math.Abs(share-shares[d])*totals[i])
		}
	}
	return shares, forecast.Quantile(distances, 0.75)
}

// sinceRateChange returns the values since the last lasting change of rate, or all values if there is none. A change is
// lasting if at least lastingWeeks consecutive weeks each grew twice or half as fast as 90% of the earlier weeks. A
// change that also occurred a year earlier is seasonal and is ignored.
func sinceRateChange(values []float64, lastingWeeks int) []float64 {
	const factor = 2
	weeks := weeklyChanges(values)
	for k := lastingWeeks; k <= len(weeks)-lastWeeks; k++ {
		recent, earlier := weeks[:k], weeks[k:]
		least, most := slices.Min(recent), slices.Max(recent)
		differsFromRecent := func(growth float64) bool {
			spedUp := least > factor*max(growth, 0) && most < factor*least
			slowedDown := most >= 0 && factor*most < growth
			return spedUp || slowedDown
		}

		var slower, faster int
		for _, growth := range earlier {
			if !differsFromRecent(growth) {
				continue
			}
			if growth < least {
				slower++
			} else {
				faster++
			}
		}

		seasonal := k < yearWeeks/2 && yearWeeks+k <= len(weeks) &&
			!differsFromRecent(forecast.Median(weeks[yearWeeks:yearWeeks+k]))
		if 10*max(slower, faster) >= 9*len(earlier) && !seasonal {
			return values[len(values)-1-k*week:]
		}
	}
	return values
}

// tiny replaces a divisor of zero.
const tiny = 1e-12

func square(v float64) float64 { return v * v }

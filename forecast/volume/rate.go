package volume

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"

	"foreshadow/forecast"
)

// Requirements for the rate model.
const (
	minWeeks     = 8
	growingShare = 0.75 // minimum fraction of growing weeks in the last half year
	lostByWeek   = 0.02 // maximum weekly losses, relative to gains
	lostByDay    = 0.25 // maximum daily losses, relative to gains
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

// launchWeeks are skipped at the start of a history, because an initial load or a launch does not reflect the rate.
const launchWeeks = 4

// The interval widths were chosen so that 10% of outcomes fall beyond each of p10 and p90, across several kinds of
// series (docs/benchmarks.md).
const (
	lowerWidth = 1.2 // times the standard deviation of the process
	upperWidth = 0.8
	riseWidth  = 1.8  // times the yearly rise, after one year
	smallRise  = 0.03 // a rise up to this is noise
	usualRise  = 0.4  // cap while the history is too short to show the yearly rise
)

// byRate forecasts weekly growth with a Gaussian process on its square root, and distributes each week over its days as
// in recent weeks. recent holds the values since the last change of pace, without isolated drops.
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
		if w >= futureWeeks { // repeat the last forecast year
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

	rise, compounded := yearlyRise(roots), compound(roots, horizon)
	var loaded, purged float64 // bulk loads and drops per step, which the process does not see
	for i, w := range weeklyChanges(values)[:len(roots)] {
		off := (w - square(roots[i])) / float64(week*len(roots))
		loaded, purged = loaded+max(off, 0), purged+max(-off, 0)
	}

	return func(p float64) []float64 {
		out, z := make([]float64, horizon), logisticQuantile(p)
		for k, m := range median {
			width, accidents := lowerWidth*relative[k], purged
			if z > 0 {
				accidents = loaded
				width = math.Hypot(upperWidth*relative[k], riseWidth*rise*math.Sqrt(float64(k+1)/window))
			}
			other := z * (daily + accidents*float64(k+1))
			out[k] = m + math.Copysign(math.Hypot(m*(square(max(1+z*width/2, 0))-1), other), z)
			if z > 0 {
				out[k] = max(out[k], m+z*(compounded[k]-m))
			}
		}
		return out
	}
}

// maxWeeklyRise caps compounding at about 25% a month.
const maxWeeklyRise = 0.05

// compound returns an upper estimate of the growth up to each step, if the last year's rate rose exponentially and does
// so for another year. It returns zeros if the rise is not significant. Real rates seldom keep rising, so this only
// widens the interval.
func compound(roots []float64, horizon int) []float64 {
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

// weekdays returns the median cumulative share of a week's growth on each of its days over the last quarter, and the
// typical deviation from these shares in the series' unit.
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

// pace returns the values since the last lasting change of pace, or all values if there is none. A change is lasting if
// at least the given number of consecutive weeks each grew twice or half as fast as nearly all earlier weeks. A change
// that also occurred a year earlier is seasonal and is ignored.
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

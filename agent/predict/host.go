package predict

import (
	"math"
	"slices"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
)

// nearlyFull is the share of free space below which a disk keeps its early date even without a history.
const nearlyFull = 0.05

// disk forecasts when the primary's disk will be full. It uses the history of free space or, if that is too short and
// there are no separate tablespace disks, the growth of all tables.
func (b *bounds) disk() error {
	free, ok := b.samples.recent(series.HostDiskFree.Name)
	total, known := b.samples.last(series.HostDiskTotal.Name)
	if !ok || !known {
		return nil
	}
	ask := limits.Resource{Kind: "disk", Object: "host", Unit: "bytes", Max: total}
	l, err := b.space(ask, series.HostDiskFree.Name, series.HostDiskTotal.Name, free)
	if err == nil && l.Note == noteShortHistory && !slices.ContainsFunc(b.samples.ids(), ofTablespace) {
		s := b.filled(total - free)
		l, err = b.reach(ask, s, max(minDays, len(s.Values)), total-free)
		// A few days give so wide an interval that an early date without a median means nothing.
		if len(s.Values) < minDays && l.Note == limits.Unlikely && free > nearlyFull*total {
			l.P10, l.Note = time.Time{}, noteShortHistory
		}
	}
	b.addDisk(l, series.HostDiskFree.Name, series.HostDiskTotal.Name)
	return err
}

// addDisk adds the limit of a disk, corrected by the latest readings of its free space and size.
func (b *bounds) addDisk(l forecast.Limit, freeID, sizeID string) {
	u := b.samples.diskUsage(freeID, sizeID, l.Max)
	if b.back == 0 {
		l = u.FromLatest(l, b.p.LimitHorizon)
	}
	b.found = append(b.found, b.withReadings(l, u))
}

// ofTablespace reports whether id is the free space series of a tablespace's disk.
func ofTablespace(id string) bool {
	measure, object, _ := series.Parse(id)
	return measure == series.HostDiskFree && object != "" && object != series.WALDisk
}

// filled estimates the history of disk usage from the current usage, assuming that only tables grew.
func (b *bounds) filled(used float64) forecast.Series {
	var grown []float64
	for _, a := range amounts[1:] {
		past := b.volumes.sumHistory(total, b.volumes.all(), a.Measure).Values
		grown = append(make([]float64, max(0, len(past)-len(grown))), grown...)
		for k := range past {
			grown[len(grown)-1-k] += past[len(past)-1] - past[len(past)-1-k]
		}
	}
	for k := range grown {
		grown[k] = max(used-grown[k], 0)
	}
	return until(b.samples.at, forecast.Series{ID: "host.disk_used"}, grown)
}

// space forecasts when a disk will be full, from the series of its free space and of its size, which may have grown.
func (b *bounds) space(ask limits.Resource, id, size string, free float64) (forecast.Limit, error) {
	s := b.samples.weekly(id, mean, func(week []float64) float64 { return week[len(week)-1] }, 1)
	for i := range s.Values {
		total := valueBefore(b.samples.series[size], s.Start.Add(time.Duration(i+1)*day))
		if !measured(total) {
			total = ask.Max
		}
		s.Values[i] = total - s.Values[i]
	}
	s.Start = s.Start.Add(day / 2) // the mean of a day is its value at noon
	return b.reach(ask, s, count(s.Values), ask.Max-free)
}

// otherDisks forecasts the disks of tablespaces, of the WAL and of the agent's data, where they are separate from the
// primary's.
func (b *bounds) otherDisks() error {
	for _, id := range b.samples.ids() {
		measure, object, _ := series.Parse(id)
		size := series.HostDiskTotal.Of(object)
		switch {
		case measure == series.HostDiskFree.OfAgent():
			object, size = "agent", series.HostDiskTotal.OfAgent().Name
		case measure != series.HostDiskFree || object == "":
			continue
		}
		free, ok := b.samples.recent(id)
		total, known := b.samples.recent(size)
		if !ok || !known {
			continue
		}
		l, err := b.space(limits.Resource{Kind: "disk", Object: object, Unit: "bytes", Max: total}, id, size, free)
		if err != nil {
			return err
		}
		b.addDisk(l, id, size)
	}
	return nil
}

// busiest forecasts when peak hours will exhaust connections, CPU and memory.
func (b *bounds) busiest(loads []forecast.Result) error {
	for _, g := range []struct {
		limits.Resource
		series, most string // most names the series of the maximum
	}{
		{limits.Resource{Kind: "connections", Object: "server", Unit: "connections"}, series.DBConnections.Name,
			series.DBMaxConnections.Name},
		{limits.Resource{Kind: "cpu", Object: "host", Unit: "share", Max: 1}, series.HostCPU.Name, ""},
		{limits.Resource{Kind: "memory", Object: "host", Unit: "bytes"}, series.HostMemoryUsed.Name,
			series.HostMemoryTotal.Name},
	} {
		now, ok := b.samples.recent(g.series)
		if most, known := b.samples.last(g.most); known {
			g.Max = most
		}
		if !ok || g.Max == 0 {
			continue
		}

		var near *forecast.Result
		if g.Kind == "connections" {
			near = resultOf(loads, g.series)
		}
		if near != nil && near.Model == modelFew && now < nearlyUsed*g.Max { // its interval is a multiple of the present use
			near = nil
		}

		l, err := b.busy(g.Resource, g.series, now, near)
		if err != nil {
			return err
		}
		b.found = append(b.found, b.withReadings(l, b.samples.usage(g.series)))
	}
	return nil
}

// busy forecasts when the peak hours of a series will reach a maximum. near is an optional load forecast, which is more
// precise within its horizon.
func (b *bounds) busy(ask limits.Resource, id string, now float64, near *forecast.Result) (forecast.Limit, error) {
	s := b.samples.weekly(id, slices.Max, secondHighest, 4)
	l, err := b.reach(ask, s, count(s.Values), now)
	if err != nil {
		return l, err
	}
	if !l.P10.IsZero() && l.Note == "" {
		l.Note = "in the busiest hours"
	}
	if near != nil {
		l = b.byHour(l, now, near)
	}
	return l, nil
}

// secondHighest returns the second highest of a week's daily peaks, which neither weekends nor a single outlier affect.
func secondHighest(peaks []float64) float64 { return slices.Sorted(slices.Values(peaks))[len(peaks)-2] }

func resultOf(results []forecast.Result, id string) *forecast.Result {
	i := slices.IndexFunc(results, func(r forecast.Result) bool { return r.Series.ID == id })
	if i < 0 {
		return nil
	}
	return &results[i]
}

// byHour refines a limit's dates with an hourly load forecast.
func (b *bounds) byHour(far forecast.Limit, now float64, hours *forecast.Result) forecast.Limit {
	near := far
	near.Current, near.Note, near.Basis = now, "within the horizon of the load forecast", hours.Basis()
	near.P10, near.P50, near.P90 = time.Time{}, time.Time{}, time.Time{}
	for _, p := range slices.Backward(hours.Points) {
		at, q := p.At, hours.Quantiles(p)
		if at.Before(b.samples.at) { // the current hour
			at = b.samples.at
		}
		if q.P90 >= far.Max {
			near.P10 = at
		}
		if q.P50 >= far.Max {
			near.P50 = at
		}
		if q.P10 >= far.Max {
			near.P90 = at
		}
	}

	if !near.P50.IsZero() {
		return near
	}
	if far.P10.IsZero() && !near.P10.IsZero() {
		far.P10, far.Note, far.Basis = near.P10, limits.Unlikely, near.Basis
	}
	return far
}

// maxAge is the age at which PostgreSQL stops assigning IDs, and defaultFreezeAge is the default age of forced freezing. An
// age is healthy below healthyShare times the freeze age, but never above the default vacuum_failsafe_age.
const (
	maxAge           = 1<<31 - 1 - 3_000_000
	defaultFreezeAge = 200_000_000
	healthyShare     = 1.25
	failsafeAge      = 1_600_000_000
)

// wraparounds covers the 32-bit counters of which half is usable, so that old values must be frozen in time.
func (b *bounds) wraparounds() error {
	b.wraparound("transaction_ids", "transactions", series.LimitXIDAge, series.LimitXIDFreeze)
	b.wraparound("multixacts", "multixacts", series.LimitMXIDAge, series.LimitMXIDFreeze)
	return nil
}

// wraparound forecasts dates only if freezing is lagging, since autovacuum lowers a healthy age.
func (b *bounds) wraparound(kind, unit string, ages, freezeAges series.Measure) {
	age, known := b.samples.last(ages.Name)
	if !known {
		return
	}
	freeze, known := b.samples.last(freezeAges.Name)
	if !known {
		freeze = defaultFreezeAge
	}

	s := b.samples.series[ages.Name]
	slow, usual, fast := paces(s.Values)
	l := forecast.Limit{Kind: kind, Object: "server", Unit: unit, Current: age, Max: maxAge}
	switch {
	case age < min(healthyShare*freeze, failsafeAge):
		l.Note = limits.NoneInSight + ": autovacuum freezes old rows in time"
	case age >= maxAge:
		l.P10, l.P50, l.P90, l.Note = b.samples.at, b.samples.at, b.samples.at, limits.Reached
	case fast == 0:
		l.Note = "old rows are not being frozen; " + noteShortHistory
	default:
		date := func(pace float64) time.Time {
			ahead := (maxAge - age) / pace * float64(s.Step)
			if ahead > float64(b.p.LimitHorizon) {
				return time.Time{}
			}
			return b.samples.at.Add(time.Duration(ahead))
		}
		l.P10, l.P50, l.P90, l.Note = date(fast), date(usual), date(slow), "if old rows stay unfrozen"
		l.Basis = forecast.Basis{Model: "pace of the last weeks", From: s.Start, To: s.End()}
	}
	b.found = append(b.found, l)
}

// paceHours is the length of history used to estimate an age's growth rate.
const paceHours = 4 * 168

// paces returns the hourly growth of an age: the 10th percentile, the mean and the 90th percentile over weeks, or over
// days with less than two weeks of history. Single hours are too bursty to use. Decreases caused by freezing are
// ignored.
func paces(ages []float64) (slow, usual, fast float64) {
	ages = ages[max(0, len(ages)-paceHours-1):]
	taken, last := make([]float64, len(ages)), math.NaN() // cumulative growth
	for i, age := range ages {
		taken[i] = taken[max(i-1, 0)]
		if age > last {
			taken[i] += age - last
		}
		if measured(age) {
			last = age
		}
	}

	span := min(24, len(ages)-1)
	if len(ages) > 2*168 {
		span = 168
	}
	var grown []float64
	for i := max(span, 1); i < len(taken); i++ {
		grown = append(grown, (taken[i]-taken[i-span])/float64(span))
	}

	if len(grown) == 0 {
		return 0, 0, 0
	}
	usual = mean(grown)
	return min(usual, forecast.Quantile(grown, 0.1)), usual, max(usual, forecast.Quantile(grown, 0.9))
}

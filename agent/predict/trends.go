package predict

import (
	"math"
	"slices"
	"time"

	"foreshadow/agent/predict/findings"
	"foreshadow/forecast"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
)

// trendDays is the length of the history from which findings measure trends.
const trendDays = 30

// Readings holds about one reading a day, by series. It gives a survey what the agent has in its stored series.
type Readings map[string][]forecast.Reading

// add appends a reading, and returns those of its series. It replaces the last one if that followed its predecessor
// within a day, so frequent surveys do not lengthen the history.
func (h Readings) add(id string, at time.Time, value float64) limits.Usage {
	u := h[id]
	if n := len(u); n > 1 && u[n-1].At.Sub(u[n-2].At) < 20*time.Hour {
		u = u[:n-1]
	}
	h[id] = append(slices.Clip(u), forecast.Reading{At: at, Value: value})
	return h[id]
}

// expire removes old readings. It keeps those of a monthly survey.
func (h Readings) expire(now time.Time) {
	for id, u := range h {
		if h[id] = limits.Usage(u).Between(now.AddDate(0, 0, -trendDays-2), now); len(h[id]) == 0 {
			delete(h, id)
		}
	}
}

// track is the agent's counterpart of Readings.add. It derives a counter's earlier values from its hourly rates, and
// needs a day of them.
func (s samples) track(id string, at time.Time, value float64) limits.Usage {
	u, rates := limits.Usage{{At: at, Value: value}}, s.series[id]
	end := at.Truncate(time.Hour).Add(time.Hour)
	for len(u) <= trendDays && len(rates.Values) > 0 && end.Sub(rates.Start) >= day {
		for range 24 {
			if rate := valueBefore(rates, end); measured(rate) {
				value -= rate * min(time.Hour, at.Sub(end)+time.Hour).Seconds() // the current hour is incomplete
			}
			end = end.Add(-time.Hour)
		}
		u = append(u, forecast.Reading{At: end, Value: value})
	}
	slices.Reverse(u)
	return u
}

// DiskHistory is the series of the data disk's used bytes in Readings.
const DiskHistory = "disk:host"

// applyTrends records the use of disks and keys, and corrects their estimated dates. A short history can only
// make a date earlier, because it may cover just a quiet weekend. So can one in which a cleanup hides the growth.
func (h Readings) applyTrends(b *bounds, found []forecast.Limit) {
	for i, l := range found {
		isKey := l.Kind == "integer_key" || l.Kind == "sequence"
		if l.Kind != "disk" && (!isKey || math.Abs(l.Current/l.Max) < 0.001) {
			continue
		}

		toward := math.Copysign(1, l.Max-l.Current)
		u := h.add(l.Kind+":"+l.Object, b.samples.at, toward*l.Current)
		trend, known := findings.Extrapolate(l, u, math.Abs(l.Max-l.Current))
		isLong := b.samples.at.Sub(u[0].At) >= minDays*day && l.Note != limits.Reached
		hasFallen := slices.ContainsFunc(u, func(r forecast.Reading) bool { return r.Value > toward*l.Current+math.Abs(l.Max)/100 })
		switch {
		case !known:
		case isLong && !hasFallen || forecast.CompareDates(trend.P50, l.P50) < 0:
			found[i] = trend
			delete(b.charts, l.Object) // it shows the estimate
		case forecast.CompareDates(trend.P10, l.P10) < 0:
			found[i].P10, found[i].Basis = trend.P10, trend.Basis
		}
	}
	slices.SortStableFunc(found, func(a, b forecast.Limit) int { return forecast.CompareDates(a.P50, b.P50) })
}

// unknownGrowth returns the share of the data disk's used space that its forecast assumes to be constant. That is
// everything but the tables with a history, until the disk itself has been measured.
func (b *bounds) unknownGrowth(disk forecast.Limit) float64 {
	surveyed := limits.Usage(b.samples.readings[DiskHistory]).Between(time.Time{}, b.samples.at.Add(-weekDays*day))
	sampled := count(b.samples.series[series.HostDiskFree.Name].Values) >= (minDays+weekDays)*24
	if len(surveyed) > 0 || sampled || disk.Basis.Model == limits.ModelTrend {
		return 0
	}

	unknown := disk.Current
	for i := range b.volumes.tables {
		if t := &b.volumes.tables[i]; t.hasHistory() || t.parent != nil {
			unknown -= t.bytes()
		}
	}
	return max(0, unknown) / max(1, disk.Current)
}

package load

import (
	"math"

	"gonum.org/v1/gonum/floats"

	"foreshadow/forecast"
)

// A spike deviates from its neighbors, both adjacent and seasonal, by spikeTimes the 95th percentile of such
// deviations, and at most spikeShare of the values do so. Only the last third is searched, because older spikes have
// little influence.
const (
	spikeTimes = 10
	spikeShare = 0.01
	spikeNear  = 3 // values on either side
)

// dropSpikes marks isolated outliers as missing, so that they affect neither forecast nor intervals.
func (p *prepared) dropSpikes() {
	off := make([]float64, len(p.values))
	for t := range off {
		off[t] = p.off(t, 1, false)
		if m := p.seasons[len(p.seasons)-1]; m > 1 {
			off[t] = least(off[t], p.off(t, m, false))
		}
	}
	known := measured(off)
	if len(known) < 2*spikeNear+1 {
		return
	}
	limit := spikeTimes * forecast.SelectQuantile(known, 0.95)
	n := floats.Count(func(v float64) bool { return v >= limit }, known)
	if n == 0 || limit == 0 || float64(n) > max(1, spikeShare*float64(len(known))) {
		return
	}
	for t := len(off) - len(off)/3; t < len(off); t++ {
		if off[t] >= limit && p.off(t, 1, true) >= limit {
			p.values[t], p.missing[t] = math.NaN(), true
		}
	}
}

// off returns a value's distance from the median of its neighbors m steps apart, or NaN if it is missing. With either,
// only the closer side counts, so that the last value before a level shift is not a spike.
func (p *prepared) off(t, m int, either bool) float64 {
	side := func(step int) []float64 {
		near := make([]float64, 0, 2*spikeNear)
		for i := t + step; i >= 0 && i < len(p.values) && len(near) < spikeNear; i += step {
			if !math.IsNaN(p.values[i]) {
				near = append(near, p.values[i])
			}
		}
		return near
	}
	before, after := side(-m), side(m)
	if !either {
		return math.Abs(p.values[t] - forecast.Median(append(before, after...)))
	}
	return least(math.Abs(p.values[t]-forecast.Median(before)), math.Abs(p.values[t]-forecast.Median(after)))
}

// least is the smaller of two numbers, ignoring NaN.
func least(a, b float64) float64 {
	if math.IsNaN(a) || b < a {
		return b
	}
	return a
}

package load

import (
	"math"
	"slices"
	"time"

	"foreshadow/forecast"
)

// trend is a linear trend with its uncertainty, per step.
type trend struct {
	slope, slopeError float64
	from              int // index at which the trend starts
}

// A trend exists if the medians of stretches equal parts change by similar amounts, and the values are close to the
// line.
const (
	stretches = 8
	// Each change between parts must be within this factor of the median change.
	maxChangeRatio = 2.5
	closeness      = 5 // minimum ratio of the total rise to the typical residual
	leastShare     = 5 // a trend must cover at least 1/leastShare of the history
	levelDays      = 3 // minimum age of a new level; also two seasons and ten values
)

// present returns the values since the last permanent level shift, with any linear trend removed. A series that has
// neither, or whose seasons would not fit in the remainder, is returned unchanged.
func (p *prepared) present(s forecast.Series) (forecast.Series, *trend) {
	unit := max(p.cycle, 7)
	season := p.seasons[len(p.seasons)-1]
	values := p.values
	var at int
	line := findLine(values, unit, max(3*season, len(values)/leastShare))
	if line != nil {
		at = line.from
	} else {
		at = newLevel(values, unit, max(2*season, levelDays*p.cycle, 10))
	}
	if at == 0 && line == nil {
		return s, nil
	}
	s.Values = slices.Clone(s.Values[p.first+at:])
	s.Start = s.Start.Add(time.Duration(p.first+at) * s.Step)
	if line != nil {
		for i := range s.Values {
			s.Values[i] -= line.slope * float64(i+1-len(s.Values))
		}
	}
	return s, line
}

// findLine returns the longest linear trend at the end of the values that covers the given minimum length, or nil.
func findLine(values []float64, unit, least int) *trend {
	for n := len(values); n >= max(least, stretches*unit); n = n * 4 / 5 {
		line := lineOf(values[len(values)-n:])
		if line == nil {
			continue
		}
		line.from += len(values) - n
		if retraces(values, line) {
			return nil
		}
		return line
	}
	return nil
}

// retraces reports whether the trend merely retraces earlier values without a jump at its start, which indicates a slow
// oscillation.
func retraces(values []float64, line *trend) bool {
	before := measured(values[:line.from])
	rise := math.Abs(line.slope) * float64(len(values)-line.from)
	for i := max(1, line.from-(len(values)-line.from)/stretches-stretches); i <= line.from; i++ {
		if math.Abs(values[i]-values[i-1]) > rise/2 {
			return false
		}
	}
	if len(before) == 0 {
		return false
	}
	last := forecast.Median(measured(values[len(values)-3:]))
	return last > slices.Min(before) && last < slices.Max(before)
}

func lineOf(values []float64) *trend {
	width := len(values) / stretches
	line := trend{from: len(values) - width*stretches}
	values = values[line.from:]
	medians, changes := make([]float64, stretches), make([]float64, stretches-1)
	for i := range medians {
		part := measured(values[i*width : (i+1)*width])
		if 2*len(part) < width {
			return nil
		}
		medians[i] = forecast.Median(part)
		if i > 0 {
			changes[i-1] = medians[i] - medians[i-1]
		}
	}

	usual := forecast.Median(changes)
	for _, c := range changes {
		if !(c/usual >= 1/maxChangeRatio && c/usual <= maxChangeRatio) {
			return nil
		}
	}

	line.slope = usual / float64(width)
	var off []float64
	for i, v := range values {
		if !math.IsNaN(v) {
			off = append(off, v-line.slope*float64(i))
		}
	}

	middle := forecast.Median(off)
	atEnd := math.Abs(forecast.Median(off[len(off)-width/4-2:]) - middle)
	for i := range off {
		off[i] = math.Abs(off[i] - middle)
	}

	usualOff := forecast.Quantile(off, 0.75)
	if math.Abs(medians[stretches-1]-medians[0]) < closeness*usualOff || atEnd > 2*usualOff {
		return nil // too noisy, or not linear
	}
	for i := width; i > 0; i-- { // exclude the values before the trend began
		if math.Abs(values[i-1]-line.slope*float64(i-1)-middle) > closeness*usualOff {
			line.from += i
			break
		}
	}

	_, spread := moments(changes)
	line.slopeError = spread / float64(width) / math.Sqrt(stretches-1)
	return &line
}

// newLevel returns the index of the first value after the last permanent level shift, or 0. The values from that index
// on must be separated from the central 80% of the preceding ten units by more than their own range.
func newLevel(values []float64, unit, least int) int {
	at, widest := 0, 0.0
	lo, hi := math.Inf(1), math.Inf(-1)
	for b := len(values) - 1; b >= least; b-- {
		if math.IsNaN(values[b]) {
			continue
		}
		lo, hi = min(lo, values[b]), max(hi, values[b])
		if len(values)-b < least || !(values[b-1] < lo || values[b-1] > hi) {
			continue
		}
		before := measured(values[max(0, b-10*unit):b])
		if len(before) < least {
			continue
		}
		slices.Sort(before)
		gap := max(lo-forecast.QuantileOfSorted(before, 0.9), forecast.QuantileOfSorted(before, 0.1)-hi)
		if gap > hi-lo && gap > widest {
			at, widest = b, gap
		}
	}
	return at
}

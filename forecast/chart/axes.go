package chart

import (
	"math"
	"strconv"
	"strings"

	"foreshadow/forecast"
	"foreshadow/sql/units"
)

// maxMagnitude caps the values drawn, so that sums cannot overflow.
const maxMagnitude = 1e300

// Scale returns an axis for values from lo to hi, with round ends and a round step that gives about the requested
// number of ticks. The axis starts at zero if that wastes little space.
// The ticks of an axis of bytes are round in the binary unit of its largest value.
func Scale(lo, hi float64, marks int, unit string) (from, to, step float64) {
	if unit == "bytes" && hi >= 1024 && hi < 1<<60 {
		size := math.Pow(1024, math.Floor(math.Log2(hi)/10))
		from, to, step = Scale(lo/size, hi/size, marks, "")
		return from * size, to * size, step * size
	}
	if !forecast.Finite(lo) || !forecast.Finite(hi) {
		lo, hi = 0, 1
	}
	lo, hi = min(max(lo, -maxMagnitude), maxMagnitude), max(min(hi, maxMagnitude), -maxMagnitude)
	if lo > 0 && lo < 0.4*hi {
		lo = 0
	}

	if hi <= lo {
		by := max(math.Abs(lo)*0.1, 1)
		if lo == 0 {
			hi = by
		} else {
			lo, hi = max(lo-by, -math.MaxFloat64), min(hi+by, math.MaxFloat64)
		}
	}
	step = round((hi - lo) / max(float64(marks), 1))
	if from, to = math.Floor(lo/step)*step, math.Ceil(hi/step)*step; step > 0 && forecast.Finite(from) && forecast.Finite(to) && from < to {
		return from, to, step
	}
	return lo, hi, step
}

// round rounds up to 1, 2, 2.5 or 5 times a power of ten.
func round(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, by := range []float64{1, 2, 2.5, 5} {
		if v <= by*power {
			return by * power
		}
	}
	return 10 * power
}

// Label formats a value as a short axis label.
func Label(v float64, unit string) string {
	if unit == "bytes" && math.Abs(v) < 1<<60 {
		return units.Size(v)
	}
	return number(v)
}

// Tick formats a tick like Label, but with more digits if Label would not distinguish it from its neighbors.
func Tick(v, step float64, unit string) string {
	if unit == "share" {
		return Tick(100*v, 100*step, "") + " %"
	}
	text := Label(v, unit)
	if text != Label(v+step, unit) && text != Label(v-step, unit) {
		return text
	}
	suffix := strings.TrimLeft(text, "-.0123456789")
	if size, err := units.ParseSize("1" + suffix); err == nil && unit == "bytes" {
		return strconv.FormatFloat(v/float64(size), 'g', 10, 64) + suffix
	}
	for _, u := range suffixes {
		if step >= u.size {
			return strconv.FormatFloat(v/u.size, 'f', -1, 64) + u.suffix
		}
	}
	return strconv.FormatFloat(v, 'f', -1, 64)
}

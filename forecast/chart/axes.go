package chart

import (
	"math"
	"slices"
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

// ExactLabel is like Label, but writes a whole number in full, as a limit needs.
func ExactLabel(v float64, unit string) string {
	if unit == "bytes" || v != math.Trunc(v) || math.Abs(v) >= maxInFull {
		return Label(v, unit)
	}
	return inFull(v, 1)
}

// maxInFull is the magnitude from which labels use scientific notation.
const maxInFull = 1e15

// axisTicks returns the values that bound a number of steps.
func axisTicks(from, step float64, steps int) (ticks []float64) {
	for i := range steps + 1 {
		v := from + float64(i)*step
		if math.Abs(v) < step/1e6 {
			v = 0
		}
		ticks = append(ticks, v)
	}
	return ticks
}

// axisLabels formats the ticks of one axis. If the three digits of Label would misplace any tick, all get the digits
// that the step needs, as in 2,147,400,000.
func axisLabels(ticks []float64, step float64, unit string) []string {
	needsDigits := slices.ContainsFunc(ticks, func(v float64) bool {
		size, _ := labelUnit(v, unit)
		isRounded := math.Abs(roundDigits(v/size, 3)*size-v) > step/20
		return isRounded || Label(v, unit) == Label(v+step, unit)
	})

	labels := make([]string, len(ticks))
	for i, v := range ticks {
		size, suffix := labelUnit(v, unit)
		switch {
		case needsDigits:
			labels[i] = inFull(v/size, step/size) + suffix
		case unit == "share":
			labels[i] = number(v/size) + suffix
		default:
			labels[i] = Label(v, unit)
		}
	}
	return labels
}

// labelUnit returns the unit in which a value is displayed.
func labelUnit(v float64, unit string) (size float64, suffix string) {
	if unit == "share" {
		return 0.01, " %"
	}
	if unit != "bytes" || math.Abs(v) >= 1<<60 {
		return 1, ""
	}
	_, name, _ := strings.Cut(units.Size(v), " ")
	return math.Pow(1024, math.Floor(math.Log2(max(math.Abs(v), 1))/10)), " " + name
}

// inFull formats a value with thousands separators, and with one digit beyond the first of the step.
func inFull(v, step float64) string {
	digits := math.Floor(math.Log10(math.Abs(v))) - math.Floor(math.Log10(step)) + 2
	v = roundDigits(v, int(min(max(digits, 1), 17)))
	if math.Abs(v) >= maxInFull {
		return strconv.FormatFloat(v, 'e', -1, 64)
	}

	text := strconv.FormatFloat(v, 'f', -1, 64)
	for i := strings.Index(text+".", ".") - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// roundDigits rounds to a number of significant digits.
func roundDigits(v float64, digits int) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', digits, 64), 64)
	return rounded
}

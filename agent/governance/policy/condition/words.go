package condition

import (
	"fmt"
	"math"
	"strings"

	"foreshadow/forecast"
)

// words says where an amount is now and what it must not reach.
func words(l forecast.Limit) string {
	text := "limit " + amount(l.Max, l.Unit)
	if !math.IsNaN(l.Current) {
		text = "now " + amount(l.Current, l.Unit) + ", " + text
	}
	if l.Note != "" {
		text += "; " + l.Note
	}
	return text
}

// amount words a value in the unit of its series, and sizes as PostgreSQL does, in units of 1024.
func amount(v float64, unit string) string {
	rest, size := strings.CutPrefix(unit, "bytes")
	switch {
	case size:
		units := []string{"bytes", "kB", "MB", "GB", "TB", "PB"}
		i := 0
		for v >= 1024 && i < len(units)-1 {
			v, i = v/1024, i+1
		}
		return figure(v) + " " + units[i] + rest
	case unit == "share":
		return figure(100*v) + " %"
	case strings.HasPrefix(unit, "1/"):
		return figure(v) + unit[1:]
	case unit == "":
		return figure(v)
	}
	return figure(v) + " " + unit
}

// figure rounds to three digits, but never a digit before the decimal point.
func figure(v float64) string {
	if math.Abs(v) >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}

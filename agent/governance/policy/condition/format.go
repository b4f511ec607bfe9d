package condition

import (
	"fmt"
	"math"
	"strings"

	"foreshadow/forecast"
	"foreshadow/sql/units"
)

// describeLimit describes a limit and its current value.
func describeLimit(l forecast.Limit) string {
	text := "limit " + amount(l.Max, l.Unit)
	if !math.IsNaN(l.Current) {
		text = "now " + amount(l.Current, l.Unit) + ", " + text
	}
	if l.Note != "" {
		text += "; " + l.Note
	}
	return text
}

// amount formats a value in its unit. Sizes use PostgreSQL's units of 1024.
func amount(v float64, unit string) string {
	rest, size := strings.CutPrefix(unit, "bytes")
	switch {
	case size:
		return units.Size(v) + rest
	case unit == "share":
		return formatNumber(100*v) + " %"
	case strings.HasPrefix(unit, "1/"):
		return formatNumber(v) + unit[1:]
	case unit == "":
		return formatNumber(v)
	}
	return formatNumber(v) + " " + unit
}

// formatNumber rounds to three significant digits, but keeps all digits before the decimal point.
func formatNumber(v float64) string {
	if math.Abs(v) >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}

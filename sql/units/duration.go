package units

import (
	"fmt"
	"strings"
	"time"
)

// Seconds formats a measured or estimated time, such as "301 ms", "3.3 s" or "12 min".
func Seconds(s float64) string {
	v, unit := s/3600, "h"
	switch {
	case s < 1:
		v, unit = s*1000, "ms"
	case s < 120:
		v, unit = s, "s"
	case s < 7200:
		v, unit = s/60, "min"
	}
	if v >= 10 {
		return fmt.Sprintf("%.0f %s", v, unit)
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", v), ".0") + " " + unit
}

// Milliseconds is Seconds for a time in milliseconds.
func Milliseconds(ms float64) string { return Seconds(ms / 1000) }

// Duration is Seconds for a time.Duration.
func Duration(d time.Duration) string { return Seconds(d.Seconds()) }

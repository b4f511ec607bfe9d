// Package units parses and formats sizes and durations, so that settings, statements and messages agree. Sizes use
// PostgreSQL's units, which are powers of 1024. It does not produce the wire format of SQL values.
package units

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

var sizeUnits = []string{"bytes", "kB", "MB", "GB", "TB", "PB"}

// Size formats a number of bytes with three significant digits, such as "7.63 MB".
func Size[N int | int64 | float64](bytes N) string {
	v, i := float64(bytes), 0
	for math.Abs(v) >= 1024 && i < len(sizeUnits)-1 {
		v, i = v/1024, i+1
	}
	if i == 0 || math.Abs(v) >= 100 {
		return fmt.Sprintf("%.0f %s", v, sizeUnits[i])
	}
	return fmt.Sprintf("%.3g %s", v, sizeUnits[i])
}

// Megabytes formats a number of bytes as the value of a PostgreSQL setting, rounded down but at least 1MB.
func Megabytes(bytes int64) string { return strconv.FormatInt(max(bytes>>20, 1), 10) + "MB" }

var sizePart = regexp.MustCompile(`^\s*(\d+(?:\.\d+)?)\s*([kKmMgGtT]?)(?:i?[bB]|bytes)?\s*$`)

// ParseSize parses a size like PostgreSQL's settings. Units are powers of 1024; a plain number means bytes.
func ParseSize(text string) (int64, error) {
	m := sizePart.FindStringSubmatch(text)
	if m == nil {
		return 0, fmt.Errorf("invalid size: %q", text)
	}
	n, err := strconv.ParseFloat(m[1], 64)
	shift := map[string]float64{"": 0, "k": 10, "m": 20, "g": 30, "t": 40}[strings.ToLower(m[2])]
	n *= math.Exp2(shift)
	if err != nil || n > math.MaxInt64/2 {
		return 0, fmt.Errorf("invalid size: %q", text)
	}
	return int64(n), nil
}

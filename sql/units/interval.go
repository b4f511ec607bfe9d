package units

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// Interval is an interval in calendar parts, as PostgreSQL adds them: months, then days, then time.
type Interval struct {
	months, days int
	rest         time.Duration
	nominal      time.Duration
}

// Add is t + s in UTC, where each day has 24 hours.
func (s Interval) Add(t time.Time) time.Time { return t.UTC().AddDate(0, s.months, s.days).Add(s.rest) }

// Nominal returns the length of an interval if a month has 30 days and a year 365.
func (s Interval) Nominal() time.Duration { return s.nominal }

var spanUnits = map[string]Interval{
	"millennium": {months: 12000}, "century": {months: 1200}, "decade": {months: 120},
	"year": {months: 12}, "yr": {months: 12}, "y": {months: 12}, "month": {months: 1}, "mon": {months: 1},
	"week": {days: 7}, "w": {days: 7}, "day": {days: 1}, "d": {days: 1},
	"hour": {rest: time.Hour}, "hr": {rest: time.Hour}, "h": {rest: time.Hour},
	"minute": {rest: time.Minute}, "min": {rest: time.Minute}, "m": {rest: time.Minute},
	"second": {rest: time.Second}, "sec": {rest: time.Second}, "s": {rest: time.Second},
	"millisecond": {rest: time.Millisecond}, "ms": {rest: time.Millisecond},
}

// Parts of an interval: a number with a unit, or a time at the end.
var (
	spanPart  = regexp.MustCompile(`^\s*([+-]?\d+(?:\.\d+)?)\s*([a-zA-Z]+)`)
	clockPart = regexp.MustCompile(`^\s*([+-]?)(\d+):(\d{2})(?::(\d{2}))?\s*$`)
)

// ParseInterval parses common forms of a PostgreSQL interval: "90 days", "1 year 2 mons", "2 days 03:00".
func ParseInterval(text string) (Interval, error) {
	var out Interval
	rest := strings.TrimSpace(text)
	bad := fmt.Errorf("invalid input syntax for type interval: %q", text)
	if rest == "" {
		return out, bad
	}

	for rest != "" {
		if m := clockPart.FindStringSubmatch(rest); m != nil {
			h, _ := strconv.Atoi(m[2])
			mi, _ := strconv.Atoi(m[3])
			s, _ := strconv.Atoi("0" + m[4])
			d := time.Duration(h)*time.Hour + time.Duration(mi)*time.Minute + time.Duration(s)*time.Second
			if m[1] == "-" {
				d = -d
			}
			out.rest += d
			out.nominal += d
			return out, nil
		}

		m := spanPart.FindStringSubmatch(rest)
		if m == nil {
			return out, bad
		}
		unit, ok := spanUnits[strings.ToLower(m[2])]
		if !ok {
			unit, ok = spanUnits[strings.TrimSuffix(strings.ToLower(m[2]), "s")]
		}

		n, err := strconv.ParseFloat(m[1], 64)
		if !ok || err != nil || math.Abs(n)*unit.years() > 250 { // a longer Duration would overflow
			return out, bad
		}
		out = out.plus(unit, n)
		rest = strings.TrimSpace(rest[len(m[0]):])
	}
	return out, nil
}

func (s Interval) years() float64 {
	return float64(s.months)/12 + float64(s.days)/365 + s.rest.Hours()/24/365
}

// plus adds n units. Fractions go to the next smaller part, with 30 days a month.
func (s Interval) plus(unit Interval, n float64) Interval {
	months := float64(unit.months) * n
	whole := math.Trunc(months)
	days := float64(unit.days)*n + (months-whole)*30
	wholeDays := math.Trunc(days)
	s.nominal += time.Duration(n * float64(time.Duration(unit.months/12*365+unit.months%12*30+unit.days)*day+unit.rest))
	s.months += int(whole)
	s.days += int(wholeDays)
	s.rest += time.Duration((days-wholeDays)*24*float64(time.Hour)) + time.Duration(float64(unit.rest)*n)
	return s
}

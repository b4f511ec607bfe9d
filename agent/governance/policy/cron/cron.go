// Package cron parses five-field schedules, as in crontab and pg_cron, and computes their next times. It never reads
// the clock.
package cron

import (
	"strconv"
	"strings"
	"time"

	"foreshadow/sql/sqlerr"
)

// Schedule is a parsed schedule in a time zone. Each field is a bit set.
type Schedule struct {
	minute, hour, day, month, weekday uint64

	either bool // day and weekday are both restricted, so either may match
	zone   *time.Location
}

// maxGapDays is the maximum gap in days between two runs: February 29 across a century year that is not a leap year.
const maxGapDays = 8*366 + 1

// Next returns the first scheduled time after the given one, or zero if there is none, as for February 30.
//
// Each scheduled wall-clock time occurs once. Times skipped by daylight saving time occur together when the clock moves
// forward. A repeated time occurs only at its first instance.
func (s Schedule) Next(after time.Time) time.Time {
	wall := naive(after.In(s.zone)).Truncate(time.Minute)
	for end := wall.AddDate(0, 0, maxGapDays); ; {
		wall = s.match(wall.Add(time.Minute), end)
		if wall.IsZero() {
			return wall
		}
		if t := s.reached(wall); t.After(after) {
			return t
		}
	}
}

// match returns the first scheduled wall-clock time at or after wall, or zero if there is none before end. Wall-clock
// times are represented in UTC, which has no gaps.
func (s Schedule) match(wall, end time.Time) time.Time {
	for wall.Before(end) {
		year, month, day := wall.Date()
		switch {
		case !has(s.month, int(month)):
			wall = time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC)
		case !s.on(wall):
			wall = time.Date(year, month, day+1, 0, 0, 0, 0, time.UTC)
		case !has(s.hour, wall.Hour()):
			wall = wall.Truncate(time.Hour).Add(time.Hour)
		case !has(s.minute, wall.Minute()):
			wall = wall.Add(time.Minute)
		default:
			return wall
		}
	}
	return time.Time{}
}

// on reports whether the day is scheduled.
func (s Schedule) on(wall time.Time) bool {
	day, weekday := has(s.day, wall.Day()), has(s.weekday, int(wall.Weekday()))
	if s.either {
		return day || weekday
	}
	return day && weekday
}

// reached returns the first instant at which the zone's clock shows wall or later.
func (s Schedule) reached(wall time.Time) time.Time {
	year, month, day := wall.Date()
	t := time.Date(year, month, day, wall.Hour(), wall.Minute(), 0, 0, s.zone)
	start, end := t.ZoneBounds()
	switch shown := naive(t); {
	case shown.After(wall): // the clock skipped it; time.Date may choose either side
		return start
	case shown.Before(wall):
		return end
	case start.IsZero():
		return t
	}
	_, before := start.Add(-time.Second).Zone()
	if first := wall.Add(-time.Duration(before) * time.Second); first.Before(start) {
		return first.In(s.zone)
	}
	return t
}

// naive returns t's wall-clock time, represented in UTC.
func naive(t time.Time) time.Time {
	_, offset := t.Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

func has(set uint64, n int) bool { return set>>n&1 == 1 }

// field describes the valid values of a schedule field.
type field struct {
	name      string
	low, high int
	names     string // three letters per value, starting at low
}

var fields = [5]field{
	{name: "minute", high: 59},
	{name: "hour", high: 23},
	{name: "day of the month", low: 1, high: 31},
	{name: "month", low: 1, high: 12, names: "janfebmaraprmayjunjulaugsepoctnovdec"},
	{name: "day of the week", high: 7, names: "sunmontuewedthufrisat"}, // 0 and 7 are Sunday
}

var shortcuts = map[string]string{
	"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0",
	"@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
}

// Parse parses a schedule. An invalid schedule, or one that never runs, fails with SQLSTATE 22023 and a hint.
func Parse(text string, zone *time.Location) (Schedule, error) {
	parts := strings.Fields(strings.ToLower(text))
	if len(parts) == 1 && shortcuts[parts[0]] != "" {
		parts = strings.Fields(shortcuts[parts[0]])
	}
	if len(parts) != len(fields) {
		return Schedule{}, invalid(text, "it needs five fields").WithHint("Give minute, hour, day of the month, month and " +
			"day of the week, such as '30 2 * * mon-fri', or one of @hourly, @daily, @weekly, @monthly and @yearly.")
	}

	s := Schedule{zone: zone}
	for i, set := range []*uint64{&s.minute, &s.hour, &s.day, &s.month, &s.weekday} {
		var err *sqlerr.Error
		if *set, err = fields[i].parse(parts[i]); err != nil {
			return Schedule{}, invalid(text, err.Message).WithHint("%s", err.Hint)
		}
	}
	s.weekday |= s.weekday >> 7 & 1

	// As in crontab, a field that starts with a star counts as unrestricted here, even */2.
	s.either = parts[2][0] != '*' && parts[4][0] != '*'
	if s.Next(time.Unix(0, 0)).IsZero() {
		return Schedule{}, invalid(text, "it never comes").WithHint("None of the given months has such a day.")
	}
	return s, nil
}

func invalid(text, why string) *sqlerr.Error {
	return sqlerr.New(sqlerr.InvalidParameterValue, "invalid schedule \"%s\": %s", text, why)
}

// parse converts a list of numbers, ranges and steps to a set.
func (f field) parse(text string) (set uint64, err *sqlerr.Error) {
	for part := range strings.SplitSeq(text, ",") {
		span, step, stepped := strings.Cut(part, "/")
		low, high, every := f.low, f.high, 1
		if span != "*" {
			first, last, ranged := strings.Cut(span, "-")
			if low, err = f.number(first); err != nil {
				return 0, err
			}
			if ranged {
				high, err = f.number(last)
			} else if !stepped {
				high = low
			}
			if err != nil {
				return 0, err
			}
		}

		if f.high == 7 && high == 0 && low > 0 { // sat-sun
			high = 7
		}
		if high < low {
			return 0, f.refuse("range \"%s\" runs backwards", span).WithHint("Give two ranges, with a comma between them.")
		}

		if stepped {
			n, failed := strconv.Atoi(step)
			if failed != nil || n < 1 || n > f.high {
				return 0, f.refuse("\"%s\" is not a valid step", step).
					WithHint("Steps restart within each field, so use a number from 1 to %d.", f.high)
			}
			every = n
		}
		for n := low; n <= high; n += every {
			set |= 1 << n
		}
	}
	return set, nil
}

func (f field) number(text string) (int, *sqlerr.Error) {
	if at := strings.Index(f.names, text); len(text) == 3 && at >= 0 && at%3 == 0 {
		return f.low + at/3, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < f.low || n > f.high || text[0] == '+' {
		names := ""
		if f.names != "" {
			names = ", or the first three letters of a name"
		}
		return 0, f.refuse("\"%s\" is not valid", text).WithHint("Give numbers from %d to %d%s.", f.low, f.high, names)
	}
	return n, nil
}

// refuse returns an error that names the field. Parse adds the schedule.
func (f field) refuse(format string, args ...any) *sqlerr.Error {
	e := sqlerr.New(sqlerr.InvalidParameterValue, format, args...)
	e.Message = "in the " + f.name + ", " + e.Message
	return e
}

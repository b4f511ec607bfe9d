package cron

import (
	"strconv"
	"strings"
	"time"

	"foreshadow/sql/sqlerr"
)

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

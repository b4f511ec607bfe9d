// Package cron parses five-field schedules, as in crontab and pg_cron, and computes their next times. It never reads
// the clock.
package cron

import "time"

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

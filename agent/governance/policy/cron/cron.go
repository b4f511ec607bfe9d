// Package cron reads schedules of five fields, as crontab and pg_cron have them, and says when they come. Policies ask
// it. It has no clock: the time is an argument.
package cron

import (
	"time"
)

// Schedule is a parsed schedule in a time zone. Each field is a set of numbers, one bit each.
type Schedule struct {
	minute, hour, day, month, weekday uint64

	either bool // of day and weekday one is enough: both are restricted
	zone   *time.Location
}

// longest is how far apart two times of a schedule can be: 29 February, over a century that is no leap year.
const longest = 8*366 + 1

// Next is the first time after a time, zero if there is none, as for 30 February.
//
// A schedule is a list of readings of the clock on the wall, and each comes once. One that daylight saving time leaves
// out comes when the clock is put forward, all of them together; one that comes twice counts the first time.
func (s Schedule) Next(after time.Time) time.Time {
	wall := naive(after.In(s.zone)).Truncate(time.Minute)
	for end := wall.AddDate(0, 0, longest); ; {
		wall = s.match(wall.Add(time.Minute), end)
		if wall.IsZero() {
			return wall
		}
		if t := s.reached(wall); t.After(after) {
			return t
		}
	}
}

// match finds the first reading from one on that is in the schedule, zero if there is none before end. Readings are
// times in UTC, where every minute has one.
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

// on says whether the day is in the schedule.
func (s Schedule) on(wall time.Time) bool {
	day, weekday := has(s.day, wall.Day()), has(s.weekday, int(wall.Weekday()))
	if s.either {
		return day || weekday
	}
	return day && weekday
}

// reached is the first moment at which the clock in the zone shows a reading or a later one.
func (s Schedule) reached(wall time.Time) time.Time {
	year, month, day := wall.Date()
	t := time.Date(year, month, day, wall.Hour(), wall.Minute(), 0, 0, s.zone)
	start, end := t.ZoneBounds()
	switch shown := naive(t); {
	case shown.After(wall): // the clock jumped over it; time.Date may choose either side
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

// naive is the reading of a clock as a time in UTC.
func naive(t time.Time) time.Time {
	_, offset := t.Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

func has(set uint64, n int) bool { return set>>n&1 == 1 }

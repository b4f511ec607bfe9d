package cron

import (
	"fmt"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"pgregory.net/rapid"

	"foreshadow/sql/sqlerr"
)

func zone(t testing.TB, name string) *time.Location {
	t.Helper()
	z, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return z
}

func TestNextFollowsCalendarAndTimeZone(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ schedule, zone, after, want string }{
		{"@daily", "UTC", "2026-12-20T00:00:00Z", "2026-12-21T00:00Z 2026-12-22T00:00Z"},
		{"*/20 9-10 * * Mon-Fri", "UTC", "2026-12-18T10:39:59Z", "2026-12-18T10:40Z 2026-12-21T09:00Z 2026-12-21T09:20Z"},
		{"0 0 29 2 *", "UTC", "2096-03-01T00:00:00Z", "2104-02-29T00:00Z"},
		{"0 0 13 * fri", "UTC", "2026-11-07T00:00:00Z", "2026-11-13T00:00Z 2026-11-20T00:00Z"},
		{"0 0 */2 * fri", "UTC", "2026-12-01T00:00:00Z", "2026-12-11T00:00Z 2026-12-25T00:00Z"},
		{"0 0 * * sat-sun", "UTC", "2026-12-20T12:00:00Z", "2026-12-26T00:00Z 2026-12-27T00:00Z"},
		{"0 9 * jan,jul 1", "Europe/Berlin", "2026-12-20T00:00:00Z", "2027-01-04T09:00+01 2027-01-11T09:00+01"},
		// Put forward at 2 o'clock, to 3: what is left out comes then, together.
		{"30 2 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z", "2026-03-29T03:00+02 2026-03-30T02:30+02"},
		{"*/15 2,3 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z", "2026-03-29T03:00+02 2026-03-29T03:15+02"},
		{"0 0 * * *", "Africa/Cairo", "2026-04-23T12:00:00Z", "2026-04-24T01:00+03 2026-04-25T00:00+03"},
		// Put back at 3 o'clock, to 2: what comes twice counts once.
		{"30 2 * * *", "Europe/Berlin", "2026-10-24T12:00:00Z", "2026-10-25T02:30+02 2026-10-26T02:30+01"},
		{"30 2 * * *", "Europe/Berlin", "2026-10-25T01:15:00Z", "2026-10-26T02:30+01"}, // asked in the second 2:15
		{"0 * * * *", "Europe/Berlin", "2026-10-24T23:30:00Z", "2026-10-25T02:00+02 2026-10-25T03:00+01"},
	} {
		s, err := Parse(c.schedule, zone(t, c.zone))
		if err != nil {
			t.Errorf("%s: %v", c.schedule, err)
			continue
		}
		at, err := time.Parse(time.RFC3339, c.after)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for range strings.Fields(c.want) {
			at = s.Next(at)
			got = append(got, at.Format("2006-01-02T15:04Z07"))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s in %s comes %s, want %s", c.schedule, c.zone, got, c.want)
		}
	}
}

func TestInvalidSchedulesAreRefusedWithHint(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"": "five fields", "* * * *": "five fields", "0 0 0 * * *": "five fields", "@reboot": "five fields",
		"60 * * * *": "in the minute", "* 24 * * *": "in the hour", "* * 0 * *": "day of the month",
		"* * * 13 *": "in the month", "* * * * 8": "day of the week", "* * * * mo": "\"mo\" is not valid",
		"*/90 * * * *": "not a valid step", "*/0 * * * *": "not a valid step", "*/ * * * *": "not a valid step", "50-10 * * * *": "backwards",
		"1, * * * *": "not valid", "+1 * * * *": "not valid", "1-2-3 * * * *": "not valid", "? * * * *": "not valid",
		"0 0 30 2 *": "never comes", "0 0 31 4,6,9,11 *": "never comes",
	} {
		_, err := Parse(text, time.UTC)
		if e := sqlerr.From(err); err == nil || e.Code != sqlerr.InvalidParameterValue || e.Hint == "" ||
			!strings.Contains(e.Message, want) {
			t.Errorf("%q: %v, want 22023 with a hint and %q", text, err, want)
		}
	}
}

func TestNextMatchesMinuteByMinuteSearch(t *testing.T) {
	t.Parallel()
	zones := []string{"UTC", "Europe/Berlin", "America/New_York", "America/Sao_Paulo", "Australia/Lord_Howe",
		"Asia/Kathmandu", "Africa/Cairo", "America/Havana", "Antarctica/Troll", "Pacific/Apia"}
	rapid.Check(t, func(r *rapid.T) {
		z := zone(t, rapid.SampledFrom(zones).Draw(r, "zone"))
		text := fmt.Sprintf("%s %s %s * %s", part(r, 0, 59), part(r, 0, 23), part(r, 1, 28), part(r, 0, 7))
		s, err := Parse(text, z)
		if err != nil {
			r.Fatal(text, err)
		}

		after := time.Date(2005, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(rapid.IntRange(0, 15*366*24*3600).
			Draw(r, "second")) * time.Second)
		if _, change := after.In(z).ZoneBounds(); !change.IsZero() && rapid.Bool().Draw(r, "near a change") {
			after = change.Add(time.Duration(rapid.IntRange(-6*3600, 3*3600).Draw(r, "seconds")) * time.Second)
		}

		until := after.Add(4 * 24 * time.Hour)
		got, want := s.Next(after), watched(s, after, until)
		if want.IsZero() && !got.Before(until) {
			return
		}
		if !got.Equal(want) {
			r.Fatalf("%s in %s after %s comes %s, want %s", text, z, after.In(z), got, want.In(z))
		}
	})
}

// part draws one field.
func part(r *rapid.T, low, high int) string {
	n := rapid.IntRange(low, high).Draw(r, "number")
	switch rapid.IntRange(0, 4).Draw(r, "form") {
	case 0:
		return fmt.Sprint(n)
	case 1:
		return fmt.Sprintf("*/%d", max(n, 1))
	case 2:
		return fmt.Sprintf("%d-%d/2", low, n)
	default:
		return "*"
	}
}

// watched looks at the clock each minute and takes every reading that it has passed for the first time.
func watched(s Schedule, after, until time.Time) time.Time {
	begin := after.Add(-26 * time.Hour).Truncate(time.Minute)
	highest := naive(begin.In(s.zone))
	for t := begin; t.Before(until); t = t.Add(time.Minute) {
		for shown := naive(t.In(s.zone)); highest.Before(shown); {
			highest = highest.Add(time.Minute)
			if has(s.minute, highest.Minute()) && has(s.hour, highest.Hour()) && has(s.month, int(highest.Month())) &&
				s.on(highest) && t.After(after) {
				return t
			}
		}
	}
	return time.Time{}
}

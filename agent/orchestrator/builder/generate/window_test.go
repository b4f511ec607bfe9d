package generate

import (
	"math"
	"testing"
	"time"
)

func TestWeeklyShares(t *testing.T) {
	for _, c := range []struct {
		period         time.Duration
		given, want    float64
		weeks          int
		risesOverWeeks bool
	}{
		{90 * day, 0, 7.0 / 90, 13, false},
		{90 * day, 0.1, 0.1, 13, true},
		{364 * day, 0.01, 0.01, 52, false},
		{70 * day, 0.9, 0.14, 10, true}, // a line cannot put nearly all rows into one week
		{3 * day, 0.5, 1, 1, false},
	} {
		shares := weeklyShares(c.period, c.given)
		var sum float64
		for _, s := range shares {
			sum += s
		}
		if len(shares) != c.weeks || math.Abs(sum-1) > 1e-9 || math.Abs(shares[0]-c.want) > 1e-9 ||
			(c.weeks > 1 && (shares[0] > shares[1]+1e-9) != c.risesOverWeeks) {
			t.Errorf("%v with %g in the last week: %v", c.period, c.given, shares)
		}
	}
}

func TestWholePeriod(t *testing.T) {
	for given, want := range map[time.Duration]time.Duration{-day: 0, 23 * time.Hour: 0, 6 * day: day, 13 * day: week,
		14 * day: 2 * week, 100 * day: 8 * week} {
		if got := wholePeriod(given); got != want {
			t.Errorf("%v: got %v, want %v", given, got, want)
		}
	}
}

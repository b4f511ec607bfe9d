package workload

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestScheduleIsRepeatableAndKeepsItsRates(t *testing.T) {
	t.Parallel()
	o := Options{Statements: []Statement{{Rate: 40}, {Rate: 5}, {Rate: 100}},
		Groups: []Group{{Statements: []int{0, 1}, Rate: 5}}}
	all := func(seed uint64) []call {
		return slices.Collect(schedule(units(o, func(i int) bool { return i != 2 }), 2, 3*time.Minute, seed))
	}
	calls, again, other := all(1), all(1), all(2)
	if len(calls) != len(again) || calls[0] == other[0] {
		t.Errorf("got %d and %d calls, want a schedule that depends only on its seed", len(calls), len(again))
	}

	counts := map[int][3]float64{}
	for i, c := range calls {
		if c != again[i] || i > 0 && c.due < calls[i-1].due {
			t.Fatalf("call %d = %v, want %v, in order of time", i, c, again[i])
		}
		n := counts[c.unit]
		n[c.due/time.Minute]++
		counts[c.unit] = n
	}

	for unit, want := range map[int][3]float64{0: {600, 600, 600}, 1: {4200, 4200, 4200}, 2: {}} {
		for minute, n := range counts[unit] {
			if math.Abs(n-want[minute]) > 5*math.Sqrt(want[minute]) {
				t.Errorf("unit %d has %v calls in minute %d, want about %v", unit, n, minute, want[minute])
			}
		}
	}
}

func TestHistogramApproximatesQuantiles(t *testing.T) {
	t.Parallel()
	var h histogram
	for i := range 1000 {
		h.add(time.Duration(i+1) * time.Millisecond)
	}
	for q, want := range map[float64]float64{0.5: 500, 0.95: 950, 0.99: 990, 1: 1000} {
		if got := float64(h.quantile(q)) / 1e6; math.Abs(got/want-1) > 0.035 {
			t.Errorf("quantile %v = %v ms, want %v", q, got, want)
		}
	}
	h.add(0)
	h.add(math.MaxInt64)
}

func TestReachedInterpolatesDates(t *testing.T) {
	t.Parallel()
	day := func(n int) time.Time { return time.Date(2027, 1, n, 0, 0, 0, 0, time.UTC) }
	curve := []Growth{{day(1), 1, 1, 1}, {day(11), 1.1, 1.5, 2}, {day(21), 1.2, 2, 3}}
	if got, want := Reached(1.5, curve), (Dates{P10: day(6), P50: day(11)}); got != want {
		t.Errorf("Reached(1.5) = %v, want %v", got, want)
	}
	if got := Reached(1, curve); got != (Dates{day(1), day(1), day(1)}) {
		t.Errorf("Reached(1) = %v, want the first day", got)
	}
}

func TestStatementsAndGoalsAreParsedOrRefused(t *testing.T) {
	t.Parallel()
	list, err := ParseStatements("5/s: SELECT 1\n\n30/min: SELECT *\n  FROM t\n")
	if err != nil || len(list) != 2 || list[0].Rate != 5 || list[1].Rate != 0.5 || list[1].Text != "SELECT *\n  FROM t" {
		t.Errorf("ParseStatements = %+v, %v; want two, at 5/s and 0.5/s", list, err)
	}
	for _, bad := range []string{"", "SELECT 1", "5/s:", "x\n5/s: SELECT 1"} {
		if _, err := ParseStatements(bad); err == nil {
			t.Errorf("ParseStatements(%q) succeeded, want an error", bad)
		}
	}
	if g, err := ParseGoal("p99 < 50 ms"); err != nil || g != (Goal{Percentile: 99, Below: 50 * time.Millisecond}) {
		t.Errorf("ParseGoal = %+v, %v; want p99 below 50 ms", g, err)
	}
	if g, err := ParseGoal("p95 < 2.5 x"); err != nil || g != (Goal{Percentile: 95, Times: 2.5}) {
		t.Errorf("ParseGoal = %+v, %v; want p95 below 2.5 times", g, err)
	}
	for _, bad := range []string{"", "p90 < 5 ms", "p95 < 0 ms", "p95 < 1..2 s", "p95 > 5 ms"} {
		if _, err := ParseGoal(bad); err == nil {
			t.Errorf("ParseGoal(%q) succeeded, want an error", bad)
		}
	}
}

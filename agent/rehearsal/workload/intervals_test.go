package workload

import (
	"testing"
	"time"
)

func TestWaitingCallCountsInEveryIntervalUntilItEnds(t *testing.T) {
	t.Parallel()
	var start time.Time
	log := newIntervalLog(start)
	log.add(start.Add(10*time.Millisecond), start.Add(50*time.Millisecond), true)

	got := log.intervals()
	if len(got) != 3 || got[0].Max != 10*time.Millisecond || got[1].Max != 30*time.Millisecond ||
		got[2].Max != 40*time.Millisecond || got[1].Calls != 0 || got[2].Errors != 1 {
		t.Errorf("intervals = %+v, want latencies of 10, 30 and 40 ms, and the error in the last", got)
	}
}

func TestLongRunKeepsItsCallsInFewIntervals(t *testing.T) {
	t.Parallel()
	var start time.Time
	log := newIntervalLog(start)
	log.add(start, start.Add(time.Second), false)
	for minute := range time.Duration(1000) {
		log.add(start.Add(minute*time.Minute), start.Add(minute*time.Minute+time.Millisecond), false)
	}

	got := log.intervals()
	var calls int64
	for _, interval := range got {
		calls += interval.Calls
	}
	if len(got) > maxIntervals || calls != 1001 || got[0].Max != time.Second || got[1].P50 > time.Millisecond {
		t.Errorf("%d intervals have %d calls and begin with %+v, want at most %d with 1001 calls and one of 1 s",
			len(got), calls, got[:2], maxIntervals)
	}
}

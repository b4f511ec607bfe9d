package workload

import (
	"slices"
	"sync"
	"time"
)

// Intervals are doubled in length whenever a run would need more than maxIntervals, which must be even.
const (
	maxIntervals   = 128
	minIntervalLen = 20 * time.Millisecond
)

// Interval holds the latencies during a part of a run. A call counts in every interval in which it is pending, with the
// time that it has taken so far. A stall therefore shows while it lasts, and not only at its end.
type Interval struct {
	Start, End    time.Time
	Calls, Errors int64 // that ended in the interval
	P50, Max      time.Duration
}

// intervalLog divides the calls of a run into intervals, in constant memory.
type intervalLog struct {
	mu      sync.Mutex
	start   time.Time
	length  time.Duration // of each interval
	tallies []intervalTally
}

type intervalTally struct {
	latency       histogram
	longest       time.Duration
	calls, errors int64
}

func newIntervalLog(start time.Time) *intervalLog {
	return &intervalLog{start: start, length: minIntervalLen}
}

// add records a call that was pending from due until end.
func (l *intervalLog) add(due, end time.Time, failed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	from := due.Sub(l.start)
	until := end.Sub(l.start)
	for until/l.length >= maxIntervals {
		l.doubleLength()
	}
	last := int(until / l.length)
	for len(l.tallies) <= last {
		l.tallies = append(l.tallies, intervalTally{})
	}

	for i := int(from / l.length); i <= last; i++ {
		age := min(until, time.Duration(i+1)*l.length) - from
		l.tallies[i].latency.add(age)
		l.tallies[i].longest = max(l.tallies[i].longest, age)
	}
	l.tallies[last].calls++
	if failed {
		l.tallies[last].errors++
	}
}

func (l *intervalLog) doubleLength() {
	merged := l.tallies[:0]
	for pair := range slices.Chunk(l.tallies, 2) {
		sum := pair[0]
		if len(pair) == 2 {
			sum.latency.merge(&pair[1].latency)
			sum.longest = max(sum.longest, pair[1].longest)
			sum.calls += pair[1].calls
			sum.errors += pair[1].errors
		}
		merged = append(merged, sum)
	}
	l.tallies = merged
	l.length *= 2
}

// intervals returns those in which a call was pending, after the run has ended.
func (l *intervalLog) intervals() (all []Interval) {
	for i := range l.tallies {
		t := &l.tallies[i]
		if t.latency.total > 0 {
			start := l.start.Add(time.Duration(i) * l.length)
			all = append(all, Interval{Start: start, End: start.Add(l.length), Calls: t.calls, Errors: t.errors,
				P50: min(t.latency.quantile(0.5), t.longest), Max: t.longest})
		}
	}
	return all
}

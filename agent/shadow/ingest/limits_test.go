package ingest

import (
	"context"
	"testing"
	"time"

	"foreshadow/agent/shadow/capture"
	"foreshadow/sql/history"
)

func TestReachedTimeNeverExceedsStoredWAL(t *testing.T) {
	t.Parallel()
	l := &limits{progress: &progress{}}
	start := time.Now()
	for i, step := range []struct {
		received, end history.LSN
		reached       int // the step whose time is reached
	}{
		{100, 100, 0}, // idle
		{100, 100, 1},
		{100, 500, 1}, // the primary writes faster than the agent reads
		{300, 900, 1},
		{500, 1000, 2},
		{800, 1000, 2},
		{1000, 1400, 4},
		{1400, 1400, 7},
		{1400, 2000, 7},
		{1500, 2500, 7},
	} {
		l.progress.update(func(s *Status) { s.Received = step.received })
		l.measure(capture.SlotState{Exists: true, Confirmed: 50, Behind: int64(step.end) - 50,
			Time: start.Add(time.Duration(i) * time.Second)})
		if got := int(l.progress.now().Reached.Sub(start) / time.Second); got != step.reached {
			t.Errorf("step %d: reached = %d, want %d", i, got, step.reached)
		}
	}
}

func TestWALBudgetToleratesCatchUpAndFreeSpace(t *testing.T) {
	t.Parallel()
	type look struct{ after, retained, behind, free int64 } // seconds and MB; nothing is known of the disk if free is 0
	for _, c := range []struct {
		name  string
		looks []look
		kept  int // looks until the slot is given up
	}{
		{"a slow agent", []look{{0, 1500, 1500, 0}, {2, 1700, 1700, 0}}, 1},
		{"a slow agent, much space", []look{{0, 1500, 1500, 9000}, {2, 1700, 1700, 9000}}, 1},
		{"back after a stop", []look{{0, 3000, 3000, 0}, {2, 3100, 3100, 0}, {2, 2400, 2400, 0}, {2, 1700, 1700, 0}, {2, 900, 900, 0}, {2, 1700, 1700, 0}}, 5},
		{"back after a network failure", []look{{0, 100, 100, 0}, {600, 3100, 3100, 0}, {2, 2500, 2500, 0}}, 3},
		{"back, but too slow", []look{{0, 3000, 3000, 0}, {2, 2000, 2000, 0}, {600, 2200, 2200, 0}, {2, 2300, 2300, 0}}, 3},
		{"back, after too much", []look{{0, 3300, 3300, 0}}, 0},
		{"back after long, much space", []look{{0, 9000, 9000, 9000}, {2, 8000, 8000, 9000}}, 2},
		{"back on a full disk", []look{{0, 5000, 5000, 900}, {2, 4900, 4900, 700}}, 1},
		{"open transaction", []look{{0, 1500, 10, 0}, {2, 1700, 10, 0}}, 1},
		{"open transaction, much space", []look{{0, 1500, 10, 3000}, {2, 1700, 10, 2800}, {2, 3700, 10, 800}, {2, 3800, 10, 700}}, 3},
	} {
		now, free := time.Now(), int64(0)
		l := &limits{o: &Options{Budget: 1600 << 20, LogFree: func(context.Context) (int64, bool) { return free << 20, free > 0 }}}
		kept := 0
		for _, k := range c.looks {
			now, free = now.Add(time.Duration(k.after)*time.Second), k.free
			if l.exceeds(t.Context(), capture.SlotState{Retained: k.retained << 20, Behind: k.behind << 20}, now) {
				break
			}
			kept++
		}
		if kept != c.kept {
			t.Errorf("%s: kept for %d looks, want %d", c.name, kept, c.kept)
		}
	}

	ended, end := context.WithCancel(t.Context())
	end()
	l := &limits{o: &Options{Budget: 1600 << 20, LogFree: func(context.Context) (int64, bool) { return 0, false }}}
	if l.exceeds(ended, capture.SlotState{Retained: 9000 << 20}, time.Now()) {
		t.Error("a slot is given up by a session that ended before the disk was looked at")
	}
}

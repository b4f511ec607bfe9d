package findings

import (
	"strings"
	"testing"
	"time"

	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
)

func TestPeakCountsOnlyRegularSlowCallsOfTheRole(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		s    busyStatement
		want float64
	}{
		"large tenant":             {busyStatement{Timeout: 30, Seconds: 2, Slowest: 29, Deviation: 6}, 26},
		"one lock wait":            {busyStatement{Timeout: 30, Seconds: 2, Slowest: 29, Deviation: 0.25}, 3},
		"role without the timeout": {busyStatement{Timeout: 1, Seconds: 30, Slowest: 0.02}, 0.02},
	} {
		if got := c.s.Peak(); got != c.want {
			t.Errorf("%s: peak = %v, want %v", name, got, c.want)
		}
	}
}

func TestDailyResetIsNoticedAlthoughCountersAreHigher(t *testing.T) {
	t.Parallel()
	yesterday := map[string]float64{series.LoadCalls.Name: 10_000, series.LoadBlocks.Name: 1e6}
	f := &finder{Input: Input{At: time.Now(), Track: func(id string, at time.Time, value float64) limits.Usage {
		name, _, _ := strings.Cut(id, ":")
		return limits.Usage{{At: at.Add(-day), Value: yesterday[name]}, {At: at, Value: value}}
	}}}

	s := busyStatement{Calls: 10_010, Blocks: 110, ResetAt: 1}
	if s.readTrend(f); s.Blocks != 110 {
		t.Errorf("blocks per call = %v, want 110", s.Blocks)
	}
}

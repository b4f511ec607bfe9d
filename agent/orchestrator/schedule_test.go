package orchestrator

import (
	"errors"
	"slices"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/difference"
)

func TestRebuildsWaitForQuietAndBackOff(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		steps   int // one every five seconds
		failure error
		want    []int // the seconds at which rebuilds begin
	}{
		"one step":        {steps: 1, want: []int{10}},
		"many steps":      {steps: 12, want: []int{65}},
		"endless changes": {steps: 1000, want: []int{100, 205}},
		"failures":        {steps: 1, failure: errors.New("full"), want: []int{10, 15, 25, 45, 85, 165}},
	} {
		var s updateSchedule
		var outdated difference.Record
		var got []int
		for second := range 240 {
			now := time.Unix(int64(second), 0)
			if second%5 == 0 && second/5 < c.steps {
				outdated = append(outdated, difference.Difference{})
			}
			s.observe(outdated, now)
			s.rebuildReason = "a backfill"
			if !s.isDue(now, time.Second) {
				continue
			}

			got = append(got, second)
			s.attempted(c.failure, now)
			if c.failure == nil {
				outdated = nil
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: rebuilds at %v, want %v", name, got, c.want)
		}
	}
}

func TestGrowingTableCausesOneRebuildAnHour(t *testing.T) {
	t.Parallel()
	g := growth{addedAt: map[string]time.Time{}}
	for halfHours, want := range []int{1, 0, 1} {
		got := g.add(difference.Record{{Table: "public.jobs"}}, time.Unix(int64(halfHours)*1800, 0))
		if len(got) != want {
			t.Errorf("after %d minutes, %d tables await a rebuild, want %d", 30*halfHours, len(got), want)
		}
		g.clear()
	}
}

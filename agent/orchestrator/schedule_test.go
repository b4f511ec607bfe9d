package orchestrator

import (
	"errors"
	"slices"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/registry"
)

//suite:core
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

func TestGrowingTableCausesOneUpdateAnHour(t *testing.T) {
	t.Parallel()
	g := growth{handledAt: map[string]time.Time{}}
	for halfHours, want := range []int{1, 0, 1} {
		got := g.add(difference.Record{{Table: "public.jobs"}}, time.Unix(int64(halfHours)*1800, 0))
		if len(got) != want {
			t.Errorf("after %d minutes, %d tables await an update, want %d", 30*halfHours, len(got), want)
		}
		g.finish(time.Unix(int64(halfHours)*1800, 0))
	}
}

func TestFailingRebuildWaitsForHoursUnlessTheDifferencesChange(t *testing.T) {
	t.Parallel()
	now := time.Unix(0, 0)
	s := updateSchedule{rebuildReason: "a backfill", attempts: 20}
	s.observe(difference.Record{{Table: "s.a"}}, now)
	s.attempted(errors.New("full"), now)

	now = now.Add(5 * time.Hour)
	for _, table := range []string{"s.a", "s.b"} {
		s.observe(difference.Record{{Table: table, Related: []string{"c"}}}, now)
		if got, want := s.isDue(now, 0), table == "s.b"; got != want {
			t.Errorf("due for %s = %v, want %v", table, got, want)
		}
	}
}

func TestApprovedChangeDiscardsPendingGrowth(t *testing.T) {
	t.Parallel()
	o := &Orchestrator{Registry: &registry.Registry{}}
	g := &o.followers.of("gate").growth
	g.add(difference.Record{{Table: "public.jobs"}}, time.Now())
	o.suspendUpdates("gate")()
	if got := g.add(nil, time.Now()); got != nil {
		t.Errorf("pending growth = %v, want none", got)
	}
}

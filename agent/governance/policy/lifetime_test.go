package policy

import (
	"testing"
	"testing/synctest"
	"time"

	"foreshadow/agent/governance/policy/condition"
	"foreshadow/cluster/state"
)

// The condition changes while the policy is paused or the agent is down.
func TestPendingRunLapsesWhenConditionStopsHolding(t *testing.T) {
	t.Parallel()
	for _, away := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			s.approve(disk)
			s.expect(ahead(0, 10*day))
			r, stop := s.run()
			defer func() { stop() }()

			time.Sleep(2*day + time.Hour)
			s.seen("acted", &s.acted, "03 00h disk")
			s.expect(ahead(90*day, 90*day))
			time.Sleep(day)
			s.expect(ahead(0, 10*day))
			time.Sleep(4 * day)
			s.is(r, Waiting, "pause after its last run")
			if away {
				stop()
			} else {
				s.pause(true)
			}
			time.Sleep(20 * day)
			s.expect(func(now time.Time) (condition.Finding, error) {
				time.Sleep(30 * time.Second) // the schedules do not wait for it
				return condition.Finding{At: now}, nil
			})

			if away {
				r, stop = s.run()
			} else {
				s.pause(false)
			}
			time.Sleep(2 * day)
			s.is(r, Watching, "not in sight")
			s.seen("acted", &s.acted)
		})
	}
}

func TestExpiryIsAnnouncedUnlessJustApproved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		const long = "long EVERY '@daily' WITH (ends = '10 days') DO RUN DRILL ON next"
		s.approve(long)
		s.approve("short EVERY '@daily' WITH (ends = '6 days') DO RUN DRILL ON other")
		_, stop := s.run()
		defer stop()
		time.Sleep(2 * day)
		s.seen("told", &s.told)
		time.Sleep(2 * day)
		s.seen("told", &s.told, "policy long ends on 2000-01-11 00:00 UTC")
		s.approve("ALTER " + long)
		time.Sleep(2*day + time.Hour)
		s.seen("told", &s.told, "policy short has ended")
		time.Sleep(9 * day)
		s.seen("told", &s.told, "policy long ends on 2000-01-15 00:00 UTC", "policy long has ended")
	})
}

func TestPolicyCanBeAlteredAndRecreatedAfterRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve(disk)
		s.expect(ahead(0, 10*day))
		r, stop := s.run()
		defer stop()
		time.Sleep(3 * day)
		s.seen("acted", &s.acted, "03 00h disk")
		s.approve("ALTER " + disk)
		time.Sleep(4 * day)
		s.is(r, Fired, "it has acted")
		s.seen("acted", &s.acted)
		s.approve(disk)
		time.Sleep(3 * day)
		s.seen("acted", &s.acted, "10 00h disk")
	})
}

func TestCatchUpInstanceExpiresJustBeforeNextRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("weekly EVERY '0 1 * * mon' WITH (ttl = '6 days 23:59:00') DO CREATE PREDICTIVE INSTANCE next")
		_, stop := s.run()
		time.Sleep(3 * day) // 3 January was a Monday
		stop()
		time.Sleep(7*day + 20*time.Hour)
		r, stop := s.run()
		defer stop()
		time.Sleep(14 * day)
		s.seen("acted", &s.acted, "03 01h weekly", "10 01h weekly", "17 01h weekly", "24 01h weekly")
		var causes, lives []string
		for _, run := range r.Runs() {
			ttl, _ := time.ParseDuration(s.requests[run.Request-1].Args[state.ArgLifetime] + "ms")
			causes, lives = append(causes, run.Cause), append(lives, run.At.Add(ttl).Format("02 15:04"))
		}
		s.seen("causes", &causes, BySchedule, Missed, BySchedule, BySchedule)
		s.seen("ends of instances", &lives, "10 00:55", "17 00:55", "24 00:55", "31 00:55")
	})
}

func TestLateApprovedInstanceOverlapsNextRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("daily EVERY '@daily' WITH (ttl = '23:59:00') DO CREATE PREDICTIVE INSTANCE next")
		r, stop := s.run()
		defer stop()
		time.Sleep(day + time.Hour)
		s.mu.Lock()
		s.requests[1].ProposedAt = state.At(time.Now().Add(time.Hour))
		s.mu.Unlock()
		time.Sleep(day)
		s.is(r, Waiting, "the name of instance next")
		time.Sleep(day)
		s.seen("acted", &s.acted, "02 00h daily", "03 00h daily", "04 00h daily")
	})
}

func TestIdenticalSimultaneousRunIsSkipped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("day EVERY '@daily' DO RUN DRILL ON next")
		s.approve("week EVERY '@weekly' DO RUN DRILL ON next")
		r, stop := s.run()
		defer stop()
		time.Sleep(day + time.Hour) // 2 January was a Sunday
		s.seen("acted", &s.acted, "02 00h day")
		if runs := r.Runs(); len(runs) != 2 || runs[1].Outcome != Skipped || runs[1].Detail != "run 1, of policy day, did the same" {
			t.Errorf("runs = %+v, want the second of two skipped as a duplicate", runs)
		}
	})
}

func TestScheduledInstanceLastsUntilItIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("replacing EVERY '@daily' DO CREATE PREDICTIVE INSTANCE next")
		_, stop := s.run()
		defer stop()
		time.Sleep(3*day + time.Hour)
		s.seen("acted", &s.acted, "02 00h replacing", "03 00h replacing", "04 00h replacing")
		if got := s.requests[1].Args[state.ArgLifetime]; got != "172800000" {
			t.Errorf("lifetime = %s ms, want two days", got)
		}
	})
}

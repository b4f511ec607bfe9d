package policy

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestLateKnownApprovalIsNotRequestedAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("week EVERY '@daily' DO CREATE SNAPSHOT s AS OF 'now'")
		s.refusal, s.late = errors.New("request 2 is APPROVED"), true
		r, stop := s.run()
		defer stop()
		time.Sleep(day + time.Hour)
		s.is(r, Watching, "schedule")
		s.seen("told", &s.told)
	})
}

func TestPoliciesContinueAfterClockIsSetBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("drill EVERY '@daily' DO RUN DRILL ON next")
		s.approve(disk)
		s.expect(ahead(0, 10*day))
		r, stop := s.run()
		time.Sleep(time.Hour)
		stop()
		for _, p := range r.journal.progress {
			p.Seen, p.Counted = p.Seen.Add(40*day), p.Counted.Add(40*day)
		}
		r.journal.save()
		_, stop = s.run()
		defer stop()
		time.Sleep(3 * day)
		s.seen("acted", &s.acted, "02 00h drill", "03 00h drill", "03 01h disk", "04 00h drill")
	})
}

func TestDamagedFilesCauseNoRepeatedRun(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"1.json", progressFile} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			s.approve("drill EVERY '@daily' DO RUN DRILL ON next")
			_, stop := s.run()
			time.Sleep(day + time.Hour)
			stop()
			if err := os.WriteFile(filepath.Join(s.dir, file), []byte(`{"run`), 0o600); err != nil {
				t.Fatal(err)
			}
			_, stop = s.run()
			defer stop()
			time.Sleep(day)
			s.seen("acted", &s.acted, "02 00h drill", "03 00h drill")
		})
	}
}

// The new policy's request has the same ID as the old one's.
func TestResetGovernanceDiscardsRunsAndProgress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		const drill = "drill EVERY '@daily' WITH (runs = 2) DO RUN DRILL ON next"
		s.approve(drill)
		r, stop := s.run()
		time.Sleep(2*day + time.Hour)
		s.is(r, Ended, "2 runs are used up")
		stop()
		s.policies, s.requests, s.cluster = nil, nil, "second"
		s.approve(drill)
		for range 2 { // what was put away stays there
			r, stop = s.run()
			time.Sleep(day)
			s.is(r, Watching, "schedule")
			stop()
			s.policies[0].Request.Plan = strings.Replace(s.policies[0].Request.Plan, `"runs":2`, `"runs":3`, 1)
		}
		s.seen("acted", &s.acted, "02 00h drill", "03 00h drill", "04 00h drill", "05 00h drill")
	})
}

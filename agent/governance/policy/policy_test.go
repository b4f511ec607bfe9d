package policy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"foreshadow/agent/governance/notice"
	"foreshadow/agent/governance/policy/condition"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// site is a Runner's environment: the cluster's decisions, the forecasts and the notices sent.
type site struct {
	t    *testing.T
	dir  string
	pace time.Duration // slow, for speed, where the clock is not the real one

	mu       sync.Mutex
	policies []state.Policy
	requests []state.Request // requests[i] has the number i+1
	acted    []string        // at which day and hour, and for which policy
	told     []string        // subjects
	finding  func(now time.Time) (condition.Finding, error)
	act      func(ctx context.Context, d Definition) (Outcome, error) // nil makes a request where one is needed
	refusal  error                                                    // of the standing approval
	late     bool                                                     // what is refused had been approved already
	phase    state.Phase                                              // of requests that were approved
	cluster  string
	frozen   bool
}

func newSite(t *testing.T) *site {
	return &site{t: t, dir: t.TempDir(), pace: time.Minute, phase: state.Executed, cluster: "first"}
}

// approve puts a policy in force, as both accounts do. One that begins with ALTER is the whole that this comes to.
func (s *site) approve(sql string) state.Policy {
	s.t.Helper()
	kind := state.CreatePolicy
	if rest, altered := strings.CutPrefix(sql, "ALTER "); altered {
		kind, sql = state.AlterPolicy, rest
	}
	d, err := define(s.t, "CREATE PREDICTIVE POLICY "+sql, time.Now())
	if err != nil {
		s.t.Fatalf("%s: %v", sql, err)
	}

	plan, err := json.Marshal(d)
	if err != nil {
		s.t.Fatal(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	q := s.propose(state.Request{Kind: kind, Target: state.Target{Agent: "a", Source: d.Source, Name: d.Name},
		Plan: string(plan), Proposer: "alice", Phase: state.Executed,
		Approvals: []state.Approval{{Login: "alice"}, {Login: "bob"}}})
	p := state.Policy{Request: q}
	for i := range s.policies {
		if s.policies[i].Request.Target.Name == d.Name {
			s.policies[i] = p
			return p
		}
	}
	s.policies = append(s.policies, p)
	return p
}

// expect sets what the forecasts say from now on.
func (s *site) expect(finding func(time.Time) (condition.Finding, error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finding = finding
}

// acting sets what statements do from now on.
func (s *site) acting(act func(context.Context, Definition) (Outcome, error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.act = act
}

// freeze freezes governance, or ends that.
func (s *site) freeze(frozen bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frozen = frozen
}

// pause pauses or resumes the first policy.
func (s *site) pause(paused bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.policies[0].Paused = paused
}

func (s *site) propose(q state.Request) state.Request {
	q.ID, q.ProposedAt, q.ChangedAt = uint64(len(s.requests)+1), state.At(time.Now()), state.At(time.Now())
	q.Hash = fmt.Sprint("hash ", q.ID)
	s.requests = append(s.requests, q)
	return q
}

// run starts an agent; stop ends it and waits.
func (s *site) run() (r *Runner, stop func()) {
	s.t.Helper()
	r, err := New(Options{Dir: s.dir, Agent: "a",
		Policies: func() []state.Policy {
			s.mu.Lock()
			defer s.mu.Unlock()
			return append([]state.Policy{{Request: state.Request{Target: state.Target{Agent: "b", Name: "other"}}}}, s.policies...)
		},
		Evaluate: func(context.Context, state.Policy, Definition) (condition.Finding, error) {
			s.mu.Lock()
			find := s.finding
			s.mu.Unlock()
			return find(time.Now())
		},
		Act: s.acts, Approve: s.approves,
		Request: func(id uint64) (state.Request, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			if id > uint64(len(s.requests)) {
				return state.Request{}, sqlerr.New(sqlerr.UndefinedObject, "request %d does not exist", id)
			}
			return s.requests[id-1], nil
		},
		Requests: func(context.Context) ([]state.Request, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			return append([]state.Request(nil), s.requests...), nil
		},
		Notify: func(n notice.Notice) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.told = append(s.told, n.Subject)
		},
		Instances: func() (out []state.Instance) {
			s.mu.Lock()
			defer s.mu.Unlock()
			for _, q := range s.requests {
				ttl, _ := time.ParseDuration(q.Args[state.ArgLifetime] + "ms") // 0 of what is no instance
				out = append(out, state.Instance{Name: "next", Request: q.ID, Policy: "replacing",
					Exists: time.Since(q.ProposedAt.Time()) < ttl})
			}
			return out
		},
		Frozen: func() (string, bool) {
			s.mu.Lock()
			defer s.mu.Unlock()
			return "an unknown login", s.frozen
		},
		Cluster: func() string { return s.cluster },
	})
	if err != nil {
		s.t.Fatal(err)
	}

	r.pollInterval = s.pace
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := r.Run(ctx); err != nil {
			s.t.Error(err)
		}
	}()
	return r, func() { cancel(); <-ended }
}

func (s *site) acts(ctx context.Context, p state.Policy, d Definition, at time.Time) (Outcome, error) {
	s.mu.Lock()
	s.acted = append(s.acted, at.Format("02 15h ")+d.Name)
	act := s.act
	s.mu.Unlock()
	if act != nil {
		return act(ctx, d)
	}
	return s.request(p, d), nil
}

// request is what a governed statement leads to.
func (s *site) request(p state.Policy, d Definition) Outcome {
	if d.Action == "" {
		return Outcome{Text: "done"}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return Outcome{Request: s.propose(state.Request{Kind: d.Action, Target: state.Target{Agent: "a"}, Statement: d.Do,
		Args: d.Args(), Proposer: p.Request.Proposer, Phase: state.Pending}).ID}
}

func (s *site) approves(_ context.Context, id uint64, hash string, policy uint64) (state.Request, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := &s.requests[id-1]
	if hash != q.Hash || s.requests[policy-1].Proposer != "alice" || q.Phase != state.Pending {
		s.t.Errorf("request %d is approved for policy %d by hash %q in phase %s", id, policy, hash, q.Phase)
	}
	if s.refusal == nil || s.late {
		q.Phase = s.phase
	}
	return *q, s.refusal
}

// seen compares what has happened since the last call.
func (s *site) seen(what string, got *[]string, want ...string) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if strings.Join(*got, "\n") != strings.Join(want, "\n") {
		s.t.Errorf("%s at %s:\n%s\nwant\n%s", what, time.Now().Format("02 15:04"), strings.Join(*got, "\n"),
			strings.Join(want, "\n"))
	}
	*got = nil
}

// is compares the state of the first policy, and a part of the reason.
func (s *site) is(r *Runner, state, why string) {
	s.t.Helper()
	if p := r.Status()[0]; p.State != state || !strings.Contains(p.Message, why) {
		s.t.Errorf("at %s the policy is %q because %q, want %q because of %q", time.Now().Format("02 15:04"), p.State, p.Message,
			state, why)
	}
}

// ahead is a forecast that sees the same dates whenever it is asked.
func ahead(early, median time.Duration) func(time.Time) (condition.Finding, error) {
	from := time.Now()
	return func(now time.Time) (condition.Finding, error) {
		return condition.Finding{At: now, Value: "80 GB", Early: from.Add(early), Median: from.Add(median)}, nil
	}
}

const disk = "disk WHEN LIMIT 'disk' REACHED WITHIN '30 days' DO CREATE PREDICTIVE INSTANCE next"

func TestConditionStartsRunWhenItBecomesTrue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // it begins on 1 January 2000
		s := newSite(t)
		s.approve(disk)
		s.expect(ahead(50*day, 60*day))
		r, stop := s.run()
		defer func() { stop() }()

		time.Sleep(time.Hour)
		s.is(r, Watching, "more than 30 days ahead")
		s.expect(ahead(20*day, 32*day))
		time.Sleep(time.Hour)
		s.is(r, Warned, "more than 30 days ahead")
		s.seen("told", &s.told, "policy disk warns: LIMIT 'disk' REACHED WITHIN '30 days'")
		s.expect(ahead(20*day, 28*day))
		time.Sleep(30 * time.Hour) // the next look that counts, and the one after
		s.is(r, Warned, "held 1 times in a row")
		stop()
		r, stop = s.run() // what has held is not forgotten
		time.Sleep(2 * day)
		s.seen("acted", &s.acted, "04 00h disk")
		s.seen("told", &s.told, "policy disk acts: LIMIT 'disk' REACHED WITHIN '30 days'", "policy disk has done its work")
		s.is(r, Fired, "it has acted")
		time.Sleep(20 * day)
		s.seen("acted", &s.acted)
		s.expect(ahead(60*day, 70*day))
		time.Sleep(2 * day)
		s.is(r, Watching, "more than 30 days ahead")
		s.expect(ahead(1*day, 20*day))
		time.Sleep(4 * day)
		s.seen("acted", &s.acted, "29 00h disk")
	})
}

func TestRecurringConditionRespectsPause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve(disk)
		s.expect(ahead(0, 10*day))
		r, stop := s.run()
		defer stop()
		time.Sleep(2*day + time.Hour)
		s.seen("acted", &s.acted, "03 00h disk")
		s.expect(ahead(90*day, 90*day))
		time.Sleep(day)
		s.is(r, Watching, "more than 30 days ahead")
		s.expect(ahead(0, 10*day))
		time.Sleep(4 * day)
		s.is(r, Waiting, "is over, on 2000-01-10 00:0")
		s.seen("acted", &s.acted)
		time.Sleep(2 * day)
		s.seen("acted", &s.acted, "10 00h disk")
	})
}

func TestRecurringConditionHandlesExistingInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("disk WHEN LIMIT 'disk' REACHED WITHIN '30 days' WITH (ttl = '10 days') DO CREATE PREDICTIVE INSTANCE next")
		s.expect(ahead(0, 10*day))
		r, stop := s.run()
		defer stop()
		time.Sleep(2*day + time.Hour)
		s.seen("acted", &s.acted, "03 00h disk")
		s.expect(ahead(90*day, 90*day))
		time.Sleep(day)
		s.expect(ahead(0, 20*day))
		time.Sleep(7 * day)
		s.is(r, Waiting, "the name of instance next")
		s.seen("acted", &s.acted)
		time.Sleep(2 * day)
		s.seen("acted", &s.acted, "13 00h disk")
	})
}

func TestFailedForecastIsNeitherTrueNorFalse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve(disk)
		s.expect(func(time.Time) (condition.Finding, error) {
			return condition.Finding{}, fmt.Errorf("%w yet", condition.ErrNoData)
		})
		r, stop := s.run()
		defer stop()

		time.Sleep(5 * time.Minute)
		s.is(r, NoData, "no data yet")
		s.seen("told", &s.told) // an agent that has just started has none for some minutes
		time.Sleep(2 * day)
		s.seen("told", &s.told, "policy disk cannot act")
		s.expect(func(time.Time) (condition.Finding, error) { return condition.Finding{}, errors.New("it broke") })
		time.Sleep(time.Hour)
		s.is(r, Failed, "it broke")
		s.expect(ahead(5*day, 60*day))
		time.Sleep(time.Hour)
		s.is(r, Warned, "more than 30 days ahead")
		s.seen("told", &s.told, "policy disk can act again", "policy disk warns: LIMIT 'disk' REACHED WITHIN '30 days'")
	})
}

func TestScheduleStartsRunsWhenDue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("drill EVERY '0 2 * * *' WITH (runs = 6) DO RUN DRILL ON next")
		r, stop := s.run()
		defer func() { stop() }()
		time.Sleep(3 * time.Hour)
		s.is(r, Watching, "schedule")
		s.seen("acted", &s.acted, "01 02h drill")

		stop() // and so three runs are missed
		time.Sleep(3 * day)
		r, stop = s.run()
		time.Sleep(time.Hour)
		s.seen("acted", &s.acted, "04 02h drill")

		s.acting(func(context.Context, Definition) (Outcome, error) { return Outcome{}, errors.New("no instance") })
		time.Sleep(2 * day)
		s.is(r, Failed, "no instance")
		s.acting(func(context.Context, Definition) (Outcome, error) { time.Sleep(49 * time.Hour); return Outcome{}, nil })
		time.Sleep(3 * day)
		s.seen("acted", &s.acted, "05 02h drill", "06 02h drill", "07 02h drill")
		s.is(r, Watching, "schedule")
		time.Sleep(3 * day)
		s.is(r, Ended, "6 runs are used up")
		s.seen("told", &s.told, "policy drill could not do its work", "policy drill has done its work", "policy drill has ended")
		var runs []string
		for _, run := range r.Runs() {
			runs = append(runs, strings.TrimSpace(run.At.Format("02 15:04 ")+run.Cause+" "+run.Outcome+" "+run.Detail))
		}
		s.seen("runs", &runs, "01 02:00 schedule done done", "04 03:00 missed done done", "05 02:00 schedule failed no instance",
			"06 02:00 schedule failed no instance", "07 02:00 schedule done",
			"08 02:00 schedule skipped run 5 had not ended; 2 times so far", "10 02:00 schedule done")
	})
}

// Another policy fills the journal by running every minute for weeks.
func TestRunLimitSurvivesJournalTrimming(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("once EVERY '@daily' WITH (runs = 1) DO RUN DRILL ON next")
		r, stop := s.run()
		defer stop()
		time.Sleep(day + time.Hour)
		r.mu.Lock()
		for i := range 2 * maxRuns {
			r.journal.runs = append(r.journal.runs, Run{ID: int64(i + 2), Policy: "often", EndedAt: time.Now(), Outcome: Done})
		}
		r.journal.forget(time.Now())
		r.mu.Unlock()
		s.is(r, Ended, "1 runs are used up")
		if n := len(r.Runs()); n != maxRuns+1 {
			t.Errorf("%d runs are kept, want %d", n, maxRuns+1)
		}
	})
}

func TestFreezeDefersRunsThatMakeRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve(disk)
		s.approve("look WHEN LIMIT 'disk' REACHED WITHIN '30 days' DO NOTIFY")
		s.approve("night EVERY '@daily' DO CREATE SNAPSHOT s AS OF 'now'")
		s.expect(ahead(0, 20*day))
		s.freeze(true)
		r, stop := s.run()
		defer stop()

		time.Sleep(3*day + time.Hour)
		s.is(r, Waiting, "governance is frozen: an unknown login")
		s.seen("acted", &s.acted)
		s.seen("told", &s.told, "policy disk warns: LIMIT 'disk' REACHED WITHIN '30 days'",
			"policy look warns: LIMIT 'disk' REACHED WITHIN '30 days'",
			"policy look came true: LIMIT 'disk' REACHED WITHIN '30 days'")
		s.freeze(false)
		time.Sleep(time.Hour)
		s.mu.Lock()
		slices.Sort(s.acted) // both begin at once
		s.mu.Unlock()
		s.seen("acted", &s.acted, "04 00h night", "04 01h disk")
	})
}

func TestRepeatedFailuresUseNoRunsAndNotifyOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("soon WHEN LIMIT 'disk' REACHED WITHIN '1 day' WITH (runs = 2) DO CREATE PREDICTIVE INSTANCE next")
		s.expect(func(now time.Time) (condition.Finding, error) {
			return condition.Finding{At: now, Early: now, Median: now.Add(time.Hour)}, nil
		})
		s.acting(func(context.Context, Definition) (Outcome, error) { return Outcome{}, errors.New("the disk is full") })
		r, stop := s.run()
		defer stop()
		time.Sleep(2 * day)
		s.is(r, Failed, "the disk is full")
		s.acting(nil)
		time.Sleep(day)
		s.is(r, Fired, "it has acted")
		s.seen("told", &s.told, "policy soon warns: LIMIT 'disk' REACHED WITHIN '1 days'",
			"policy soon acts: LIMIT 'disk' REACHED WITHIN '1 days'", "policy soon could not do its work",
			"policy soon has done its work")
	})
}

func TestOnlyChangedVerdictsAreNotified(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("drill EVERY '@daily' DO RUN DRILL ON next")
		verdicts, n := []string{"pass", "pass", "fail", "fail", "unknown", "pass"}, 0
		s.acting(func(context.Context, Definition) (Outcome, error) {
			n++
			return Outcome{Text: fmt.Sprintf("rehearsal %d: %s: because", n, verdicts[n-1])}, nil
		})
		_, stop := s.run()
		defer stop()
		time.Sleep(6*day + time.Hour)
		s.seen("told", &s.told, "policy drill has another result: fail", "policy drill has another result: unknown",
			"policy drill has another result: pass")
	})
}

func TestRunFollowsRequestOutsideStandingApproval(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("week EVERY '0 2 * * *' DO CREATE SNAPSHOT s AS OF 'now'")
		s.refusal = errors.New("it is paused")
		r, stop := s.run()
		defer stop()
		time.Sleep(day)
		s.is(r, Waiting, "request 2 waits for both accounts: it is paused")
		s.seen("told", &s.told, "policy week asks for the approval of request 2")
		s.mu.Lock()
		s.requests[1].Phase, s.requests[1].Message, s.refusal = state.Rejected, "not today", nil
		s.mu.Unlock()
		time.Sleep(time.Hour)
		s.is(r, Failed, "request 2 is REJECTED: not today")
		time.Sleep(day)
		s.is(r, Watching, "schedule")
		s.seen("acted", &s.acted, "01 02h week", "02 02h week")
	})
}

func TestPauseOrUnwritableJournalStopsRuns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("drill EVERY '@daily' DO RUN DRILL ON next")
		s.policies[0].Paused, s.policies[0].PausedBy, s.policies[0].Reason = true, "bob", "a holiday"
		r, stop := s.run()
		defer stop()
		time.Sleep(3*day + time.Hour)
		s.is(r, Paused, "bob: a holiday")
		s.mu.Lock()
		s.policies[0].Paused = false
		s.mu.Unlock()
		time.Sleep(time.Hour)
		s.seen("acted", &s.acted) // nothing is made up for
		s.mu.Lock()
		s.policies[0].Waits = "an approver has left"
		s.mu.Unlock()
		if message := r.Status()[0].Message; message != "it waits for its schedule" {
			t.Errorf("status of the drill = %q, want it waiting for its schedule", message)
		}

		away := s.dir + ".away"
		if err := os.Rename(s.dir, away); err != nil {
			t.Fatal(err)
		}
		time.Sleep(day)
		s.is(r, Failed, "could not be stored")
		s.seen("acted", &s.acted)
		if err := os.Rename(away, s.dir); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		s.is(r, Watching, "schedule")
		s.seen("acted", &s.acted, "05 00h drill")
	})
}

func TestResumeWorksWhileAgentIsUpOrDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.approve("drill EVERY '0 2 * * mon' DO RUN DRILL ON next") // 1 January was a Saturday
		_, stop := s.run()
		defer func() { stop() }()

		for _, away := range []bool{false, true} {
			time.Sleep(time.Hour)
			s.pause(true)
			time.Sleep(time.Hour)
			if away {
				stop()
			}
			time.Sleep(7 * day)
			s.pause(false)
			if !away {
				time.Sleep(time.Hour)
				stop()
			}
			r, again := s.run()
			stop = again
			time.Sleep(time.Hour)
			s.is(r, Watching, "schedule")
			s.seen("acted", &s.acted) // nothing is made up for
		}
	})
}

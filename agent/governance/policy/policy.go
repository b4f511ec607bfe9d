// Package policy runs what two accounts have let the agent do by itself: statements on a schedule, or when a forecast
// says that something will happen within some time. The process calls it. It decides on no approval and builds nothing:
// package condition judges the forecasts, the replicated state says what a run may do, and Options.Act does it.
package policy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"foreshadow/agent/governance/notice"
	"foreshadow/agent/governance/policy/condition"
	"foreshadow/agent/governance/policy/cron"
	"foreshadow/cluster/state"
)

// Options configures a Runner. All but Look, Hold and Log are required.
type Options struct {
	Dir      string // of the runs
	Agent    string // whose policies run here; others run theirs
	Policies func() []state.Policy

	// Evaluate judges d.When with the rights of the login that proposed the policy, or of one that approved it if the
	// other has gone.
	Evaluate func(ctx context.Context, p state.Policy, d Definition) (condition.Finding, error)
	// Act runs d.Statement(at), with d.Do as its text, as one of these too, and waits until it has ended. at is when the
	// run was due. If it only made a request, that is all: the Runner has it approved and follows it.
	Act func(ctx context.Context, p state.Policy, d Definition, at time.Time) (Outcome, error)
	// Approve gives a request the standing approval of a policy. A refusal leaves it to people.
	Approve func(ctx context.Context, id uint64, hash string, policy uint64) (state.Request, error)
	// Request gives a request as this agent knows it.
	Request func(id uint64) (state.Request, error)
	// Requests gives all requests of late; none that was made before the call is missing.
	Requests  func(ctx context.Context) ([]state.Request, error)
	Instances func() []state.Instance             // those that ended included
	Frozen    func() (reason string, frozen bool) // whether nobody can make requests
	Cluster   func() string                       // names the agents' history of decisions, once Requests has answered
	Tell      func(notice.Notice)

	Look time.Duration // between two looks at a condition; 15 minutes
	Hold time.Duration // at most between two looks that count; a day
	Log  *slog.Logger
}

// Outcome is what a statement came to: the request that it made, or 0 and what it said, which for a rehearsal begins like
// "rehearsal 7: fail".
type Outcome struct {
	Request uint64
	Text    string
}

// Runner runs policies and keeps what became of them. Its methods may be called concurrently.
type Runner struct {
	o      Options
	pace   time.Duration // at which it looks whether something is due
	acting sync.WaitGroup

	mu       sync.Mutex
	current  bool                 // what was decided while the agent was away is known
	runs     []Run                // the oldest first
	busy     map[int64]bool       // runs that this process is at work on
	progress map[string]*progress // by policy
}

// New reads what earlier runs came to.
func New(o Options) (*Runner, error) {
	if o.Dir == "" || o.Agent == "" || o.Policies == nil || o.Evaluate == nil || o.Act == nil || o.Approve == nil ||
		o.Request == nil || o.Requests == nil || o.Instances == nil || o.Frozen == nil || o.Cluster == nil ||
		o.Tell == nil {
		return nil, errors.New("policy: an option is missing")
	}
	if o.Look <= 0 {
		o.Look = 15 * time.Minute
	}
	if o.Hold <= 0 {
		o.Hold = day
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	r := &Runner{o: o, pace: 5 * time.Second, busy: map[int64]bool{}, progress: map[string]*progress{}}
	return r, r.load()
}

// Run works until ctx ends, and then until the statements that it runs have. What they had not done yet is taken up at
// the next start. It begins when the agent can run statements: what was missed is made up for at once.
func (r *Runner) Run(ctx context.Context) error {
	defer r.acting.Wait()
	r.every(ctx, func() bool { return !r.catchUp(ctx) })
	r.acting.Go(func() { // judging may take long, and no schedule waits for it
		r.every(ctx, func() bool {
			r.each(ctx, r.look)
			return true
		})
	})
	r.every(ctx, func() bool {
		r.follow(ctx)
		r.each(ctx, r.start)
		return true
	})
	return nil
}

// catchUp hears what was decided while the agent was away: a policy may be altered, paused or gone.
func (r *Runner) catchUp(ctx context.Context) bool {
	_, err := r.o.Requests(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current = err == nil; r.current {
		r.follows(r.o.Cluster())
	}
	return r.current
}

// every calls f at once and again and again, as long as that wants more, until ctx ends.
func (r *Runner) every(ctx context.Context, f func() (more bool)) {
	tick := time.NewTicker(r.pace)
	defer tick.Stop()
	for ctx.Err() == nil && f() {
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

// known is a policy of this agent: as it was approved, and what became of it so far.
type known struct {
	state.Policy
	plan
	*progress
}

// plan is the plan of a policy's request, read.
type plan struct {
	def      Definition
	schedule cron.Schedule
	err      error // why it cannot be read
}

func readPlan(text string) (p plan) {
	if p.def, p.err = Parse(text); p.err == nil && p.def.Every != "" {
		p.schedule, p.err = p.def.schedule()
	}
	return p
}

// policies lists the policies of this agent by name.
func (r *Runner) policies() (out []known) {
	all := r.o.Policies()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range all {
		if p.Request.Target.Agent != r.o.Agent {
			continue
		}
		q := r.progressOf(p.Request)
		out = append(out, known{p, *q.plan, q})
	}
	return out
}

// each calls f for the policies that may run now.
func (r *Runner) each(ctx context.Context, f func(context.Context, known, time.Time)) {
	for _, k := range r.policies() {
		if now := time.Now(); ctx.Err() == nil && r.inForce(k, now) {
			f(ctx, k, now)
		}
	}
}

// inForce says whether a policy may run. Who relies on one is told when it has ended.
func (r *Runner) inForce(k known, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, last := range []*time.Time{&k.Seen, &k.Counted} {
		if last.After(now) { // the clock of this host was wrong, and nothing waits until it is so late again
			*last = now
		}
	}
	if k.err != nil {
		return false
	}
	if k.Paused || k.Rested { // what was asked for in the meantime is not made up for, also if the agent was away then
		k.Seen, k.checked = now, time.Time{}
	}
	if k.Rested != k.Paused {
		k.Rested = k.Paused
		r.save()
	}
	if k.Paused {
		return false
	}
	r.foretell(k, now)
	why := r.over(k, now)
	if why != "" && !k.Ended && r.open(k.def.Name) == nil {
		k.Ended = true
		r.save()
		r.tell(k.def.Name, "has ended", why, k.renew())
	}
	return why == ""
}

// aheadOfEnd is how long before the end of a policy people are told of it.
const aheadOfEnd = 7 * day

// foretell tells people that a policy is about to end, since renewing it takes both accounts. One that was approved for
// less than the time ahead ends as they have just decided.
func (r *Runner) foretell(k known, now time.Time) {
	from := k.def.Ends.Add(-aheadOfEnd)
	if k.Foretold || now.Before(from) || !now.Before(k.def.Ends) || !k.Request.ChangedAt.Time().Before(from) {
		return
	}
	k.Foretold = true
	r.save()
	r.tell(k.def.Name, "ends on "+moment(k.def.Ends), "Both accounts can renew it before.", k.renew())
}

// over says why a policy has ended; "" if it has not.
func (r *Runner) over(k known, now time.Time) string {
	switch {
	case !now.Before(k.def.Ends):
		return "it was approved until " + moment(k.def.Ends)
	case r.used(k) >= k.def.Runs:
		return fmt.Sprintf("all of its %d runs are used up", k.def.Runs)
	}
	return ""
}

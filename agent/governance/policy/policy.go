// Package policy runs approved statements automatically, either on a schedule or when a forecast predicts an event
// within a given horizon. It neither approves nor builds anything: package condition evaluates forecasts, the
// replicated state decides what a run may do, and Options.Act executes it.
package policy

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"foreshadow/agent/governance/notice"
	"foreshadow/agent/governance/policy/condition"
	"foreshadow/agent/governance/policy/cron"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
)

// Options configures a Runner. All but Look, Hold and Log are required.
type Options struct {
	Dir      string // directory for runs
	Agent    string // only this agent's policies run here
	Policies func() []state.Policy

	// Evaluate evaluates d.When with the privileges of the policy's proposer or, if that login is gone, of an approver.
	Evaluate func(ctx context.Context, p state.Policy, d Definition) (condition.Finding, error)
	// Act runs d.Statement(at) as the same kind of login, with d.Do as its text, and waits for it. at is the due time.
	// If the statement creates a request, Act returns, and the Runner approves and tracks the request.
	Act func(ctx context.Context, p state.Policy, d Definition, at time.Time) (Outcome, error)
	// Approve applies a policy's standing approval to a request. After a refusal, the request needs manual approval.
	Approve func(ctx context.Context, id uint64, hash string, policy uint64) (state.Request, error)
	// Request returns a request from this agent's local state.
	Request func(id uint64) (state.Request, error)
	// Requests returns the recent requests, including all that were created before the call.
	Requests  func(ctx context.Context) ([]state.Request, error)
	Instances func() []state.Instance // includes ended instances
	Frozen    func() (reason string, frozen bool)
	Cluster   func() string // the cluster ID; valid once Requests has succeeded
	Notify    func(notice.Notice)

	Look time.Duration // evaluation interval; default 15 minutes
	Hold time.Duration // maximum interval between counted evaluations; default one day
	Log  *slog.Logger
}

// Outcome is the result of a statement: the ID of the request that it created, or 0 and its message. A rehearsal's
// message begins like "rehearsal 7: fail".
type Outcome struct {
	Request uint64
	Text    string
}

// Runner runs policies and records their runs. It is safe for concurrent use.
type Runner struct {
	o            Options
	pollInterval time.Duration
	acting       sync.WaitGroup

	mu      sync.Mutex
	current bool           // caught up with the cluster since startup
	busy    map[int64]bool // runs being executed
	journal journal
}

// New loads the stored runs.
func New(o Options) (*Runner, error) {
	o.Look, o.Hold = cmp.Or(max(o.Look, 0), 15*time.Minute), cmp.Or(max(o.Hold, 0), day)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	r := &Runner{o: o, pollInterval: 5 * time.Second, busy: map[int64]bool{},
		journal: journal{dir: o.Dir, log: o.Log, progress: map[string]*progress{}}}
	return r, r.journal.load()
}

// Run runs policies until ctx is canceled, then waits for running statements. Interrupted runs resume at the next
// start. Missed runs start immediately, so call Run only once the agent can execute statements.
func (r *Runner) Run(ctx context.Context) error {
	defer r.acting.Wait()
	for range pace.Every(ctx, r.pollInterval) {
		if ctx.Err() != nil || r.catchUp(ctx) {
			break
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	r.acting.Go(func() { // evaluation can be slow and must not delay schedules
		for range pace.Every(ctx, r.pollInterval) {
			r.each(ctx, r.evaluate)
		}
	})
	for range pace.Every(ctx, r.pollInterval) {
		r.follow(ctx)
		r.each(ctx, r.start)
	}
	return nil
}

// catchUp waits for decisions made while the agent was down, which may have altered, paused or dropped policies.
func (r *Runner) catchUp(ctx context.Context) bool {
	_, err := r.o.Requests(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.current = err == nil
	if r.current {
		r.journal.adoptCluster(r.o.Cluster())
	}
	return r.current
}

// activePolicy is one of this agent's policies with its parsed plan and runtime state.
type activePolicy struct {
	state.Policy
	plan
	*progress
}

// plan is the parsed plan of a policy's request.
type plan struct {
	def      Definition
	schedule cron.Schedule
	err      error // parse error
}

func readPlan(text string) (p plan) {
	if p.def, p.err = Parse(text); p.err == nil && p.def.Every != "" {
		p.schedule, p.err = p.def.schedule()
	}
	return p
}

// policies returns this agent's policies, ordered by name.
func (r *Runner) policies() (out []activePolicy) {
	all := r.o.Policies()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range all {
		if p.Request.Target.Agent != r.o.Agent {
			continue
		}
		q := r.journal.progressOf(p.Request)
		out = append(out, activePolicy{p, *q.plan, q})
	}
	return out
}

// each calls f for every policy that is in force.
func (r *Runner) each(ctx context.Context, f func(context.Context, activePolicy, time.Time)) {
	for _, k := range r.policies() {
		if now := time.Now(); ctx.Err() == nil && r.inForce(k, now) {
			f(ctx, k, now)
		}
	}
}

// inForce reports whether a policy may run. It sends a notice when the policy ends.
func (r *Runner) inForce(k activePolicy, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, last := range []*time.Time{&k.Seen, &k.Counted} {
		if last.After(now) { // the host clock was ahead; do not wait for it to catch up
			*last = now
		}
	}

	if k.err != nil {
		return false
	}
	if k.Paused || k.Rested { // skip runs due during a pause, even if the agent was down
		k.Seen, k.checked = now, time.Time{}
	}
	if k.Rested != k.Paused {
		k.Rested = k.Paused
		r.journal.save()
	}

	if k.Paused {
		return false
	}
	r.remind(k, now)
	why := r.journal.endReason(k, now)
	if why != "" && !k.Ended && r.journal.open(k.def.Name) == nil {
		k.Ended = true
		r.journal.save()
		r.sendNotice(k.def.Name, "has ended", why, k.renew())
	}
	return why == ""
}

// reminderPeriod is how long before a policy ends a reminder is sent.
const reminderPeriod = 7 * day

// remind sends a reminder that a policy ends soon, since renewal needs both accounts. A policy that was approved
// within the reminder period gets none.
func (r *Runner) remind(k activePolicy, now time.Time) {
	from := k.def.Ends.Add(-reminderPeriod)
	if k.Foretold || now.Before(from) || !now.Before(k.def.Ends) || !k.Request.ChangedAt.Time().Before(from) {
		return
	}
	k.Foretold = true
	r.journal.save()
	r.sendNotice(k.def.Name, "ends on "+formatTime(k.def.Ends), "Both accounts can renew it before then.", k.renew())
}

// endReason returns why a policy has ended, or "".
func (j *journal) endReason(k activePolicy, now time.Time) string {
	switch {
	case !now.Before(k.def.Ends):
		return "it was approved until " + formatTime(k.def.Ends)
	case j.used(k) >= k.def.Runs:
		return fmt.Sprintf("all of its %d runs are used up", k.def.Runs)
	}
	return ""
}

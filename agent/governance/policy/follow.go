package policy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/cluster"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// skew is how far the cluster's clock may lag this host's.
const skew = 10 * time.Minute

// follow updates the runs that have not ended.
func (r *Runner) follow(ctx context.Context) {
	for _, run := range r.unfinished() {
		if ctx.Err() != nil {
			return
		}
		if run.Request == 0 {
			r.resume(ctx, run)
		} else {
			r.check(ctx, run)
		}
	}
}

// unfinished returns the open runs that no goroutine is executing.
func (r *Runner) unfinished() (out []Run) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, run := range r.journal.runs {
		if run.EndedAt.IsZero() && !r.busy[run.ID] {
			out = append(out, run)
		}
	}
	return out
}

// resume resumes a run that was interrupted before its request ID was recorded. If the cluster has the request, the run
// adopts it; otherwise nothing happened, and the run restarts. A statement that creates no request may have run
// partially, so it is not repeated.
func (r *Runner) resume(ctx context.Context, run Run) {
	all := r.policies()
	i := slices.IndexFunc(all, func(k activePolicy) bool { return k.Request.ID == run.Made })
	switch {
	case notifies(run.Statement): // safe to repeat; package notice suppresses duplicates
	case run.Kind == "":
		r.end(run.ID, Failed, "the agent was stopped while the statement ran")
		return
	default:
		requests, err := r.o.Requests(ctx)
		if err != nil {
			return // retried when the cluster is reachable
		}
		if q := r.findRequest(requests, run); q != 0 {
			r.change(run.ID, func(run *Run) { run.Request = q })
			return
		}
	}

	switch {
	case i < 0 || all[i].Paused:
		r.end(run.ID, Failed, "the policy was paused, altered or dropped before the run had begun")
	case run.Tries >= maxTries:
		r.end(run.ID, Failed, fmt.Sprintf("no request could be made, %d times", run.Tries))
	case r.frozen(run.Kind) != "": // restarted after the freeze
	default:
		run = r.change(run.ID, func(run *Run) { run.Tries++ })
		r.mu.Lock()
		r.busy[run.ID] = true
		r.mu.Unlock()
		r.act(ctx, all[i], run)
	}
}

// findRequest finds the request that a run created. It has the same statement, was proposed after the run began by the
// policy's proposer or an approver, and belongs to no other run.
func (r *Runner) findRequest(requests []state.Request, run Run) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	taken, by := map[uint64]bool{}, []string{run.Proposer}
	for _, other := range r.journal.runs {
		taken[other.Request] = true
	}
	if i := slices.IndexFunc(requests, func(q state.Request) bool { return q.ID == run.Made }); i >= 0 {
		for _, a := range requests[i].Approvals {
			by = append(by, a.Login)
		}
	}
	for _, q := range requests {
		if q.Statement == run.Statement && q.Kind.Family() == run.Kind && q.Target.Agent == r.o.Agent &&
			slices.Contains(by, q.Proposer) && !taken[q.ID] && q.ProposedAt.Time().After(run.At.Add(-skew)) {
			return q.ID
		}
	}
	return 0
}

// check updates a run from the phase of its request.
func (r *Runner) check(ctx context.Context, run Run) {
	q, err := r.o.Request(run.Request)
	if sqlerr.Code(err) == sqlerr.UndefinedObject {
		if _, late := r.o.Requests(ctx); late != nil {
			return
		}
		if q, err = r.o.Request(run.Request); sqlerr.Code(err) == sqlerr.UndefinedObject {
			r.end(run.ID, Failed, fmt.Sprintf("request %d is no longer known", run.Request))
			return
		}
	}
	if err != nil {
		return
	}

	switch q.Phase {
	case state.Pending:
		if !run.Asked {
			r.approve(ctx, run, q)
		} else if run.Outcome == Running { // the approval was revoked before execution
			r.ask(run, "an approval was taken back")
		}
	case state.Approved, state.Executing, state.Indeterminate:
		r.change(run.ID, func(run *Run) { run.Outcome = Running })
	case state.Executed:
		r.end(run.ID, Done, q.Message)
	default:
		r.end(run.ID, Failed, fmt.Sprintf("request %d is %s: %s", q.ID, q.Phase, q.Message))
	}
}

// approve applies the policy's standing approval to a request. If the request is outside the envelope, it asks for
// manual approval.
func (r *Runner) approve(ctx context.Context, run Run, q state.Request) {
	_, err := r.o.Approve(ctx, q.ID, q.Hash, run.Made)
	if cluster.Retryable(err) || ctx.Err() != nil {
		return // retried later
	}
	run = r.change(run.ID, func(run *Run) { run.Asked = true })
	if err == nil {
		return
	}
	_, _ = r.o.Requests(ctx) // catch up, since the refusal may reflect newer state
	if now, unknown := r.o.Request(q.ID); unknown != nil || now.Phase == state.Pending {
		r.ask(run, sqlerr.From(err).Message)
	}
}

// ask marks a run as waiting for manual approval and sends a notice.
func (r *Runner) ask(run Run, why string) {
	r.change(run.ID, func(run *Run) { run.Outcome, run.Detail = Requested, why })
	r.sendNotice(run.Policy, fmt.Sprintf("asks for the approval of request %d", run.Request), why,
		fmt.Sprintf("SHOW REQUEST %d", run.Request))
}

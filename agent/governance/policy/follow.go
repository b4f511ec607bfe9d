package policy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// skew is by how much the clock of all agents may be behind that of this host.
const skew = 10 * time.Minute

// follow finds out what became of the runs that have not ended.
func (r *Runner) follow(ctx context.Context) {
	for _, run := range r.unfinished() {
		if ctx.Err() != nil {
			return
		}
		if run.Request == 0 {
			r.takeUp(ctx, run)
		} else {
			r.check(ctx, run)
		}
	}
}

// unfinished gives the runs that nobody is at work on.
func (r *Runner) unfinished() (out []Run) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, run := range r.runs {
		if run.EndedAt.IsZero() && !r.busy[run.ID] {
			out = append(out, run)
		}
	}
	return out
}

// takeUp goes on with a run that was broken off before its request was known. If the agents know that request, the run
// has it now; if they do not, nothing was done, and it begins again. What makes no request may have been done in part,
// and is not done twice.
func (r *Runner) takeUp(ctx context.Context, run Run) {
	all := r.policies()
	i := slices.IndexFunc(all, func(k known) bool { return k.Request.ID == run.Made })
	switch {
	case notifies(run.Statement): // who is told twice of one thing hears it once; see package notice
	case run.Kind == "":
		r.end(run.ID, Failed, "the agent was stopped while the statement ran")
		return
	default:
		requests, err := r.o.Requests(ctx)
		if err != nil {
			return // as long as the agents cannot say
		}
		if q := r.made(requests, run); q != 0 {
			r.change(run.ID, func(run *Run) { run.Request = q })
			return
		}
	}
	switch {
	case i < 0 || all[i].Paused:
		r.end(run.ID, Failed, "the policy was paused, altered or dropped before the run had begun")
	case run.Tries >= mostTries:
		r.end(run.ID, Failed, fmt.Sprintf("no request could be made, %d times", run.Tries))
	case r.frozen(run.Kind) != "": // it begins afterwards
	default:
		run = r.change(run.ID, func(run *Run) { run.Tries++ })
		r.mu.Lock()
		r.busy[run.ID] = true
		r.mu.Unlock()
		r.act(ctx, all[i], run)
	}
}

// made finds the request that a run has made: the same statement, proposed since the run began by the policy's proposer or
// by one who approved it in his place, that no other run has.
func (r *Runner) made(requests []state.Request, run Run) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	taken, by := map[uint64]bool{}, []string{run.Proposer}
	for _, other := range r.runs {
		taken[other.Request] = true
	}
	if i := slices.IndexFunc(requests, func(q state.Request) bool { return q.ID == run.Made }); i >= 0 {
		for _, a := range requests[i].Approvals {
			by = append(by, a.Login)
		}
	}
	for _, q := range requests {
		if q.Statement == run.Statement && q.Kind == run.Kind && q.Target.Agent == r.o.Agent &&
			slices.Contains(by, q.Proposer) && !taken[q.ID] && q.ProposedAt.Time().After(run.At.Add(-skew)) {
			return q.ID
		}
	}
	return 0
}

// check looks where the request of a run stands.
func (r *Runner) check(ctx context.Context, run Run) {
	q, err := r.o.Request(run.Request)
	if sqlerr.Code(err) == sqlerr.UndefinedObject {
		if _, late := r.o.Requests(ctx); late != nil {
			return
		}
		if q, err = r.o.Request(run.Request); sqlerr.Code(err) == sqlerr.UndefinedObject {
			r.end(run.ID, Failed, fmt.Sprintf("request %d is not known any more", run.Request))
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
		} else if run.Outcome == Running { // the approval was taken back before the work began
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

// approve gives a request the standing approval of the policy. Where that does not reach, people are asked.
func (r *Runner) approve(ctx context.Context, run Run, q state.Request) {
	_, err := r.o.Approve(ctx, q.ID, q.Hash, run.Made)
	if unreached(err) || ctx.Err() != nil {
		return // it is asked again
	}
	run = r.change(run.ID, func(run *Run) { run.Asked = true })
	if err == nil {
		return
	}
	_, _ = r.o.Requests(ctx) // the refusal may be newer than what this agent knows
	if now, unknown := r.o.Request(q.ID); unknown != nil || now.Phase == state.Pending {
		r.ask(run, sqlerr.From(err).Message)
	}
}

// ask leaves the request of a run to people.
func (r *Runner) ask(run Run, why string) {
	r.change(run.ID, func(run *Run) { run.Outcome, run.Detail = Requested, why })
	r.tell(run.Policy, fmt.Sprintf("asks for the approval of request %d", run.Request), why,
		fmt.Sprintf("SHOW REQUEST %d", run.Request))
}

package switchover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"foreshadow/cluster/state"
)

// Cluster gives access to the other agents and to the replicated requests.
type Cluster interface {
	ID() string
	Host(agent string) string // the host at which the agents reach an agent
	Voters() int
	Call(ctx context.Context, agent, method string, in, out any) error
	Request(id uint64) (state.Request, error)                   // reads the local replica, which may lag
	Show(ctx context.Context, id uint64) (state.Request, error) // brings the local replica up to date first
	End(ctx context.Context, id uint64, receipt, failure string) (state.Request, error)
}

// Join enables switchovers between two agents. Call it before the agent serves clients or other agents.
func (s *Switcher) Join(c Cluster) { s.cluster = c }

// Methods that the primary's agent calls on the successor's agent.
const (
	CallDescribe = "describe successor" // Describe
	CallStep     = "switch over"        // Step
)

// successorSteps are the steps before the promotion that run on the successor's host.
var successorSteps = map[string]func(*attempt, context.Context) error{
	"begin":      func(w *attempt, _ context.Context) error { return w.new.Begin() },
	"checkpoint": (*attempt).checkpointNew,
	"confirm":    (*attempt).replayed,
	"address":    (*attempt).takeAddress,
	"fence":      (*attempt).arm,
}

// finishStep asks the successor's agent to act on the committed decision.
const finishStep = "finish"

// StepCall asks the successor's agent to run a step.
type StepCall struct {
	Request uint64
	Step    string
	Old     oldSide
}

// StepResult is the state of the successor's side after a step.
type StepResult struct {
	New    newSide
	Failed string // why the successor will never be promoted by this switchover
}

func (w *attempt) call(ctx context.Context, step string) (r StepResult, err error) {
	if !w.j.Stopped.IsZero() { // clients are waiting
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, stepTimeout)
		defer cancel()
	}
	err = w.s.cluster.Call(ctx, w.j.Plan.Agent, CallStep, StepCall{w.j.Request, step, w.j.oldSide}, &r)
	return r, err
}

// Step runs a step on the successor for the agent from, which must have claimed the request.
func (s *Switcher) Step(ctx context.Context, from string, c StepCall) (StepResult, error) {
	r, err := s.cluster.Request(c.Request)
	if c.Step == "begin" || c.Step == finishStep && !r.Phase.Final() {
		r, err = s.cluster.Show(ctx, c.Request)
	}
	if err != nil {
		return StepResult{}, err
	}

	plan, err := ParsePlan(r.Plan)
	if err != nil || r.Kind != state.SwitchOver || r.Target.Agent != from || plan.Agent != s.cluster.ID() {
		return StepResult{}, fmt.Errorf("request %d is not a switchover from agent %q to this agent", r.ID, from)
	}
	s.working.Lock()
	defer s.working.Unlock()
	if c.Step == "begin" && r.Phase.Claimed() {
		if err := s.accept(ctx, r, plan); err != nil {
			return StepResult{}, err
		}
	}

	j := s.journal
	if j == nil || !j.Incoming || j.Hash != r.Hash {
		return StepResult{}, fmt.Errorf("agent %q has no record of the switchover of request %d", plan.Agent, r.ID)
	}
	if c.Step == finishStep {
		_, err = s.finish(context.WithoutCancel(ctx))
		if j.Ended {
			err = nil
		}
		return StepResult{j.newSide, j.Failed}, err
	}

	do := successorSteps[c.Step]
	if do == nil || j.Ended || j.Promoting {
		return StepResult{}, fmt.Errorf("step %q is out of order in the switchover of request %d", c.Step, r.ID)
	}
	w := &attempt{s: s, j: j}
	if w.new, err = s.o.Standby(plan.Name); err != nil {
		return StepResult{}, err
	}
	j.oldSide = c.Old // stored by the last step
	return StepResult{}, do(w, ctx)
}

// accept starts the journal of the successor's side.
func (s *Switcher) accept(ctx context.Context, r state.Request, plan Plan) (err error) {
	if s.Unfinished() {
		if _, err := s.finish(ctx); !s.journal.Ended {
			return err
		}
	}
	w := &attempt{s: s, j: &journal{Request: r.ID, Hash: r.Hash, Plan: plan, Incoming: true, From: r.Target.Agent}}
	if w.new, err = s.o.Standby(plan.Name); err != nil {
		return err
	}
	if err := w.planSettings(ctx); err != nil {
		return err
	}
	return s.write(w.j, func(j *journal) { j.Accepted = time.Now() })
}

// decide commits the decision to promote or, if why is not nil, to roll back. The decision is the final state of the
// request, so there is only one. decide acts on whichever decision was committed, and on nothing else.
func (w *attempt) decide(ctx context.Context, why error) (string, error) {
	s, j := w.s, w.j
	if j.Stopped.IsZero() { // the old primary never stopped, so the successor cannot be promoted
		return "", w.rollBack(ctx, why)
	}
	s.enter("decide")
	s.setNoPrimary(true)
	if why != nil && j.Failed == "" {
		_ = s.write(j, func(j *journal) { j.Failed = failureText(why) }) // only the message of a later retry depends on it
	}
	r, err := s.cluster.End(ctx, j.Request, fmt.Sprintf("the old primary has stopped, and %s has all its WAL; agent %s "+
		"promotes it, and a notice reports the result", j.Plan.Name, j.Plan.Agent), j.Failed)
	switch {
	case err != nil || r.Hash != j.Hash:
		return "", w.wait("No majority", "The old primary is stopped, and the agents cannot commit whether to promote the "+
			"successor or to restart the old primary. Restore a majority of the agents; the switchover then ends automatically.", err)
	case r.Phase != state.Executed:
		return "", w.rollBack(ctx, errors.New(r.Message))
	case w.old.resumed(ctx):
		return "", w.leave(ctx, "the old primary was started manually, and both servers are left as they are")
	}
	return w.forward(ctx)
}

// resumed reports whether the old primary has run as a primary since its confirmed stop or, without one, runs now.
func (p oldPrimary) resumed(ctx context.Context) bool {
	now, err := p.ControlFile(ctx)
	return err == nil && now != p.j.Last && !now.Standby() && (p.j.Last.State != "" || p.Running())
}

// awaitTakeOver waits for the successor's agent to promote the successor.
func (w *attempt) awaitTakeOver(ctx context.Context) error {
	w.s.enter("promote")
	r, err := w.call(ctx, finishStep)
	if err == nil && r.Failed != "" {
		if promoted, _ := w.promoted(ctx); promoted {
			return w.acceptExternalPromotion(ctx)
		}
		return w.wait("Promotion refused", "The successor will not be promoted. If no other server is the primary, stop the "+
			"old primary, remove standby.signal from its data directory, and start it.", errors.New(r.Failed))
	}
	if err != nil {
		return w.wait("Promotion not confirmed", fmt.Sprintf("The promotion is decided, but agent %s has not confirmed it. "+
			"Start that agent or restore the network; the switchover then ends automatically.", w.j.Plan.Agent), err)
	}
	return w.s.write(w.j, func(j *journal) { j.newSide = r.New })
}

// patience is how long the successor's agent waits for a decision before it sends a notice.
const patience = 30 * time.Second

// obey promotes or releases the successor according to the committed decision. A lagging replica is safe to read,
// because a final state never changes.
func (w *attempt) obey(ctx context.Context) (string, error) {
	j := w.j
	promoted, err := w.promoted(ctx)
	if err != nil {
		return "", err
	}

	r, err := w.s.cluster.Request(j.Request)
	switch {
	case err == nil && r.Phase.Final() && (r.Phase != state.Executed || r.Hash != j.Hash):
		return "", w.rollBack(ctx, fmt.Errorf("request %d is %s", r.ID, r.Phase))
	case !j.Promoting && (promoted || r.Phase == state.Executed): // by a person, or by RESOLVE REQUEST
		return "", w.rollBack(ctx, errors.New("the old primary was never confirmed stopped"))
	case !promoted && r.Phase == state.Executed && isPrimary(ctx, w.s.o.DSN):
		return "", w.rollBack(ctx, errors.New("another server is running as the primary"))
	case promoted || r.Phase == state.Executed: // after a restart, the replica may not have the decision yet
		return w.forward(ctx)
	case time.Since(j.Accepted) < patience:
		return "", ErrPending
	}

	problem, advice := "Stop not confirmed", "The old primary has not been confirmed stopped, so nothing is promoted."
	if j.Promoting {
		problem, advice = "No decision", fmt.Sprintf("The old primary has stopped, and the successor has all its WAL. "+
			"If that agent is lost, RESOLVE REQUEST %d AS EXECUTED promotes the successor.", j.Request)
	}
	return "", w.wait(problem, fmt.Sprintf("No decision has arrived from agent %s. Start that agent or restore the network. %s",
		j.From, advice), err)
}

// isPrimary reports whether dsn leads to a running primary. It detects manual intervention; safety does not rely on it.
func isPrimary(ctx context.Context, dsn string) (is bool) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	conn, err := connect(ctx, dsn)
	if err != nil {
		return false
	}
	defer conn.Close(ctx)
	return conn.QueryRow(ctx, "SELECT NOT pg_is_in_recovery()").Scan(&is) == nil && is
}

// wait returns ErrUndecided, and reports each problem once. The problem is part of the subject, because a notice that
// repeats the previous subject is suppressed.
func (w *attempt) wait(problem, advice string, cause error) error {
	if cause == nil {
		cause = errors.New("no decision is known")
	}
	if w.s.advised != problem && w.s.cluster != nil { // notices cannot be sent before Join
		w.s.advised = problem
		subject := fmt.Sprintf("%s: the switchover of request %d needs attention", problem, w.j.Request)
		w.s.o.Notify(w.j.Plan.Name, subject, advice+
			" Do not start or promote a server manually before you have read \"If the agents cannot finish\" in the manual."+
			"\nCause: "+oneLine(cause.Error()))
	}
	return fmt.Errorf("%w: %w", ErrUndecided, cause)
}

package governance

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"foreshadow/agent/database"
	"foreshadow/agent/governance/login"
	"foreshadow/agent/governance/policy"
	"foreshadow/agent/governance/policy/condition"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/cluster"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/engine"
	"foreshadow/sql/history"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

type PolicyRuntimeOptions struct {
	Cluster          *cluster.Node
	Databases        *database.Set
	Instances        *orchestrator.Orchestrator
	Logins           login.Logins
	Engine           func() *engine.Engine // the engine is created later, because its planner needs the runtime
	ForecastInterval time.Duration
}

// PolicyRuntime evaluates the conditions of policies and runs their statements, with the privileges of a login.
type PolicyRuntime struct{ o PolicyRuntimeOptions }

func NewPolicyRuntime(o PolicyRuntimeOptions) PolicyRuntime { return PolicyRuntime{o: o} }

func (rt PolicyRuntime) Evaluate(
	ctx context.Context, p state.Policy, d policy.Definition,
) (f condition.Finding, err error) {
	by, err := rt.actor(ctx, p.Request)
	if err != nil {
		return f, err
	}
	e, err := rt.evaluator(by, d.Source)
	if err != nil {
		return f, err
	}
	return e.Evaluate(ctx, *d.When, time.Now())
}

// evaluator returns the condition evaluator for a database. Schema changes are assessed with the privileges of login
// by.
func (rt PolicyRuntime) evaluator(by, source string) (*condition.Evaluator, error) {
	d, err := rt.o.Databases.Lookup(source)
	if err != nil {
		return nil, err
	}
	return condition.New(condition.Options{Forecasts: d.Predictor, Interval: rt.o.ForecastInterval,
		Assess: func(ctx context.Context, ddl string, horizon time.Duration) (out []condition.Verdict, err error) {
			found, err := rt.o.Engine().Assess(ctx, by, source, ddl, horizon)
			for _, f := range found {
				out = append(out, condition.Verdict{Verdict: string(f.Verdict), Because: f.Because, ChangesOn: f.ChangesOn,
					ChangesEarly: f.EarlyOn, Becomes: string(f.Becomes)})
			}
			return out, err
		},
		Flips: func(ctx context.Context, instance string) (at []time.Time, until time.Time, err error) {
			changes, err := rt.o.Instances.QueryPlans.PlanChanges(ctx, source, instance)
			for _, c := range changes {
				if !c.FlipsAt.IsZero() {
					at = append(at, c.FlipsAt)
				}
			}
			for _, i := range rt.o.Instances.Registry.List() {
				if i.Name == instance {
					until = i.Horizon
				}
			}
			return at, until, err
		}}), nil
}

// policyLimitKey is the context key of the max_size of the policy that runs a statement.
type policyLimitKey struct{}

// Act runs a policy's statement in the time zone of its schedule. A statement that creates no request runs as one of
// the policy's approvers. An AS OF statement first waits for all transactions committed by the due time; an instance of
// the present waits for running table copies.
func (rt PolicyRuntime) Act(
	ctx context.Context, p state.Policy, d policy.Definition, at time.Time,
) (out policy.Outcome, err error) {
	st, err := d.Statement(at)
	if err != nil {
		return out, err
	}
	if asOfClause(st) != "" {
		err = rt.o.Databases.WaitReached(ctx, d.Source, at)
	} else if d.Action == state.CreateInstance || d.Action == state.RefreshInstance {
		err = rt.o.Databases.WaitCopied(ctx, d.Source)
	}
	if err != nil {
		return out, err
	}

	if create, ok := st.(ast.CreateInstance); ok {
		create.Replace = slices.ContainsFunc(rt.o.Cluster.Local.Instances(), func(in state.Instance) bool {
			return in.Agent == p.Request.Target.Agent && in.Name == create.Name && d.Replaces(in)
		})
		st = create
	}

	who := rt.actor
	if d.Action == "" {
		who = rt.approver
	}
	as := session.Startup{Database: d.Source}
	if as.User, err = who(ctx, p.Request); err != nil {
		return out, err
	}
	if d.TimeZone != "" {
		as.Params = map[string]string{"timezone": d.TimeZone}
	}

	answer, err := rt.o.Engine().Run(context.WithValue(ctx, policyLimitKey{}, d.MaxSize), as, st, d.Do)
	if err != nil {
		return out, err
	}
	if d.Action == "" || len(answer.Rows) != 1 { // a rehearsal returns its verdict; IF NOT EXISTS may do nothing
		for _, n := range answer.Notices {
			out.Text = n.Message
		}
		return out, nil
	}
	id, _ := answer.Rows[0][0].(int64)
	out.Request = uint64(id)
	return out, nil
}

// actor returns the login that a policy runs as: its proposer or, if that login is gone, an approver.
func (rt PolicyRuntime) actor(ctx context.Context, r state.Request) (string, error) {
	if _, gone := rt.o.Logins.Login(ctx, r.Proposer); gone != nil {
		return rt.approver(ctx, r)
	}
	return r.Proposer, nil
}

// approver returns an approver of the request who is still a member of the same account.
func (rt PolicyRuntime) approver(_ context.Context, r state.Request) (string, error) {
	for _, p := range r.ActiveApprovals() {
		if m, ok := rt.o.Cluster.Local.Member(p.Login); ok && m.Account == p.Account && m.Person == p.Person {
			return p.Login, nil
		}
	}
	return "", sqlerr.New(sqlerr.InvalidAuthorization, "none of the policy's approvers is still a member").
		WithHint("Create the policy again.")
}

// asOfClause returns a statement's AS OF clause, or "".
func asOfClause(st ast.Statement) string {
	switch st := st.(type) {
	case ast.CreateInstance:
		return st.AsOf
	case ast.CreateSnapshot:
		return st.AsOf
	default:
		return ""
	}
}

// createPolicy plans a policy. The plan shows approvers whether the action is feasible and when it would have fired in
// the past.
func (p Planner) createPolicy(
	ctx context.Context, q *state.Propose, in engine.Intent, st ast.CreatePolicy,
) (d policy.Definition, err error) {
	p.setTarget(q, state.CreatePolicy, st.Name)
	d, err = p.definePolicy(ctx, q, in, st)
	if err == nil && d.When != nil {
		err = d.When.CheckShare()
	}
	return d, err
}

// alterPolicy plans a policy again. Clauses that the statement omits keep their values.
func (p Planner) alterPolicy(
	ctx context.Context, q *state.Propose, in engine.Intent, st ast.AlterPolicy,
) (d policy.Definition, err error) {
	p.setTarget(q, state.AlterPolicy, st.Name)
	known, _ := p.o.Cluster.Local.Policy(st.Name)
	old, err := policy.Parse(known.Request.Plan)
	if err != nil {
		return d, err
	}
	whole, err := policy.Merge(old, st)
	if err != nil {
		return d, err
	}
	if st.When == nil && old.When != nil {
		in.Horizon = old.When.Within
	}
	d, err = p.definePolicy(ctx, q, in, whole)
	if err == nil && st.When != nil && d.When != nil {
		err = d.When.CheckShare()
	}
	return d, err
}

func (p Planner) definePolicy(
	ctx context.Context, q *state.Propose, in engine.Intent, st ast.CreatePolicy,
) (d policy.Definition, err error) {
	size := cmp.Or(p.o.Limits.SizeLimit(), plan.LargestMaxSize)
	now := time.Now()
	d, err = policy.Define(policy.Intent{Statement: st, Source: in.Source, Within: in.Horizon, MaxSize: size,
		TTL: p.o.Limits.TTL, Now: now})
	if err != nil {
		return d, err
	}

	if in.Action != nil && d.Action != "" {
		planned, err := p.planAction(ctx, *in.Action, d, now)
		if err != nil {
			return d, err
		}
		d.Masked = state.Masked(planned)
		if d.MaxSize == plan.LargestMaxSize { // no limit was given, so allow the database to double
			c, err := plan.ParseConfig(planned)
			if err != nil {
				return d, err
			}
			d.MaxSize = max(2*c.StorageCapacity.Max, plan.FormerMaxSize)
		}
	}
	q.Args = d.Args()
	if d.When == nil {
		return d, nil
	}

	e, err := p.o.Policies.evaluator(in.By, in.Source)
	if err != nil {
		return d, err
	}
	_, err = e.Evaluate(ctx, *d.When, now)
	if err != nil && !errors.Is(err, condition.ErrNoData) && !errors.Is(err, condition.ErrStale) {
		return d, err
	}
	d.WouldHaveFired, d.Note, err = e.Backtest(ctx, *d.When, now)
	return d, err
}

// planAction returns the plan that a policy's action would have if it ran now.
func (p Planner) planAction(ctx context.Context, action engine.Intent, d policy.Definition, now time.Time) (string, error) {
	relative := policy.Relative(asOfClause(action.Statement))
	action.Statement, p.dryRun = d.Fill(action.Statement, now), true
	made, err := p.Plan(ctx, action)
	if sqlerr.Code(err) == sqlerr.SnapshotTooOld && relative && action.AsOf.Time.Before(now) {
		action.AsOf = history.AsOf{} // e.g. midnight on the first day; real runs use a later time
		made, err = p.Plan(ctx, action)
	}
	if st, ok := action.Statement.(ast.CreateInstance); ok && sqlerr.Code(err) == sqlerr.DuplicateObject {
		st.Name = releaseName() // the existing instance, and its disk usage, will be gone by the time of a run
		action.Statement, p.later = st, true
		made, err = p.Plan(ctx, action)
	}
	return made.Plan, err
}

// changePolicy plans DROP POLICY and RESUME POLICY.
func (p Planner) changePolicy(q *state.Propose, kind state.Kind, name string) policyChangePlan {
	q.Kind = kind
	q.Target.Name = name

	known, _ := p.o.Cluster.Local.Policy(name)
	plan := policyChangePlan{Policy: name, Request: known.Request.ID, AsApproved: json.RawMessage(known.Request.Plan)}
	if known.Paused {
		plan.PausedBy = &known.PausedBy
		plan.Reason = &known.Reason
	}
	return plan
}

package agent

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"strings"
	"time"

	"foreshadow/agent/config"
	"foreshadow/agent/governance/policy/condition"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/agent/predict"
	"foreshadow/cluster"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/engine"
	"foreshadow/sql/sqlerr"
)

// Planner computes what a governed statement would do, so that approvers approve exactly that.
type Planner struct {
	node       *cluster.Node
	instances  *orchestrator.Orchestrator
	successors *Service
	databases  *Set
	masker     Masker
	logins     Logins
	settings   *config.Settings
	evaluator  func(by, source string) (*condition.Evaluator, error)
	later      bool // built later, when more disk space may be free
	dryRun     bool // dry run; nothing is built
}

// Plan turns a governed statement into a proposal. It fails if the statement could not be executed.
func (p Planner) Plan(ctx context.Context, in engine.Intent) (state.Propose, error) {
	q := state.Propose{Target: state.Target{SystemID: p.databases.SystemID(), Source: in.Source}}
	var plan any
	var err error
	switch st := in.Statement.(type) {
	case ast.CreateInstance:
		q.Kind, q.Target.Name = state.CreateInstance, st.Name
		q.Base = p.node.Versions(q.Kind, q.Target) // must precede the reads for the plan
		if isSuccessor(st.Params) {
			plan, err = p.successor(ctx, in, st)
			break
		}
		plan, err = p.create(ctx, in, st)
	case ast.TestRelease:
		q.Kind, q.Target.Name = state.CreateInstance, releaseName()
		q.Base = p.node.Versions(q.Kind, q.Target)
		plan, err = p.release(ctx, in, st, q.Target.Name)
	case ast.AlterInstance:
		q.Kind, q.Target.Name, q.Args = state.AlterInstance, st.Name, values(st.Params)
		plan, err = q.Args, p.instances.CheckAlter(st.Name, q.Args)
	case ast.DropInstance:
		q.Kind, q.Target.Name = state.DropInstance, st.Name
		plan = map[string]any{"drop": st.Name, "size_bytes": p.size(st.Name)}
	case ast.InitializeModel:
		q.Kind = state.InitializeModel
		plan, err = p.model(&q, st.Params)
	case ast.AlterModel:
		q.Kind = state.AlterModel
		plan, err = p.model(&q, st.Params)
	case ast.GrantTest:
		plan, err = p.grantTest(ctx, &q, st)
	case ast.MaskColumn:
		plan, err = p.masker.PlanRules(ctx, &q, st)
	case ast.ActivateInstances:
		q.Kind = state.ActivateInstances
		plan = map[string]any{"activate": in.Source}
	case ast.CreateSnapshot:
		plan, err = p.planSnapshot(ctx, &q, in, st.Name)
	case ast.DropSnapshot:
		plan, err = p.planDrop(&q, st.Name)
	case ast.SwitchOver:
		plan, err = p.switchOver(ctx, &q, st)
	case ast.CreatePolicy:
		plan, err = p.createPolicy(ctx, &q, in, st)
	case ast.AlterPolicy:
		plan, err = p.alterPolicy(ctx, &q, in, st)
	case ast.DropPolicy:
		plan = p.changePolicy(&q, state.DropPolicy, st.Name)
	case ast.ResumePolicy:
		plan = p.changePolicy(&q, state.ResumePolicy, st.Name)
	case ast.Unfreeze:
		q.Kind, q.Target.Source = state.Unfreeze, ""
		reason, _ := p.node.Frozen()
		plan = map[string]any{"unfreeze": reason}
	case ast.AlterAccount:
		plan, err = p.membership(&q, st)
	case ast.AlterCluster:
		plan, err = p.cluster(ctx, &q, st)
	case ast.ResolveRequest:
		plan, err = p.resolution(ctx, &q, st)
	case ast.AlterKey:
		plan = p.key(&q, st)
	case ast.RequireSignatures:
		plan = p.signatures(&q, st)
	default:
		return q, sqlerr.New(sqlerr.FeatureNotSupported, "%T is not a governed statement", st)
	}
	if err != nil {
		return q, err
	}
	if q.Base == nil {
		q.Base = p.node.Versions(q.Kind, q.Target)
	}
	text, err := json.Marshal(plan)
	q.Plan = string(text)
	return q, err
}

func (p Planner) create(
	ctx context.Context, in engine.Intent, st ast.CreateInstance,
) (c orchestrator.InstanceConfig, err error) {
	c, err = p.build(ctx, orchestrator.Request{Name: st.Name, Source: in.Source, Params: values(st.Params),
		Horizon: in.Horizon, AsOf: in.AsOf, Later: p.later})
	if err == nil && c.Apply != nil {
		err = rehearse.CheckRelease(rehearse.ReleaseRequest{Script: c.Apply.Script})
	}
	return c, err
}

// releaseName returns a unique name. Policies can start several tests in one second.
func releaseName() string {
	return time.Now().UTC().Format("release_20060102_150405_") + strings.ToLower(rand.Text()[:6])
}

// release plans a temporary instance for a release test.
func (p Planner) release(
	ctx context.Context, in engine.Intent, st ast.TestRelease, name string,
) (c orchestrator.InstanceConfig, err error) {
	q := rehearse.ReleaseRequest{Script: st.Script, Params: values(st.Params)}
	if err := rehearse.CheckRelease(q); err != nil {
		return c, err
	}
	return p.build(ctx, orchestrator.Request{Name: name, Source: in.Source, Horizon: in.Horizon,
		Params: map[string]string{"ttl": "1 day"},
		Apply:  &orchestrator.Apply{Script: q.Script, With: q.Params, Drop: true}})
}

// build plans an instance. The quantile defaults to the model's.
func (p Planner) build(ctx context.Context, r orchestrator.Request) (orchestrator.InstanceConfig, error) {
	if quantile := p.node.Model(r.Source).Params["quantile"]; r.Params["quantile"] == "" && quantile != "" {
		r.Params["quantile"] = quantile
	}
	r.Trial = p.dryRun
	return p.instances.Plan(ctx, r)
}

// model plans a change of model parameters, showing the old and new values.
func (p Planner) model(q *state.Propose, params ast.Params) (map[string]any, error) {
	q.Args = values(params)
	return map[string]any{"before": p.node.Model(q.Target.Source).Params, "set": q.Args}, predict.ValidateParams(q.Args)
}

func (p Planner) size(name string) int64 {
	for _, i := range p.instances.List() {
		if i.Name == name {
			return i.SizeBytes
		}
	}
	return 0
}

func values(params ast.Params) map[string]string {
	m := make(map[string]string, len(params))
	for _, p := range params {
		m[p.Name] = p.Value
	}
	return m
}

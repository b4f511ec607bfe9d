package governance

import (
	"cmp"
	"context"
	"net"
	"slices"

	"foreshadow/agent/successor"
	"foreshadow/agent/successor/coordinator"
	"foreshadow/agent/successor/switchover"
	"foreshadow/cluster"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/engine"
	"foreshadow/sql/parameter"
	"foreshadow/sql/sqlerr"
)

// successor plans a successor. The request targets the agent that will host it.
func (p Planner) successor(ctx context.Context, q *state.Propose, in engine.Intent, params map[string]string) (any, error) {
	q.Kind = state.CreateSuccessor
	local := p.o.Cluster.Local
	if agent, given := params["agent"]; given && agent == "" {
		return nil, parameter.Invalid("agent", agent, "Give the ID of an agent in foreshadow.cluster_members.")
	} else if agent != local.ID() {
		q.Target.Agent = agent
	}
	if q.Target.Agent != "" && !local.Model(in.Source).Active(false) { // the state machine checks only the target agent
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "predictive instances of source %q are not active", in.Source).
			WithHint("ACTIVATE PREDICTIVE INSTANCES asks both accounts for it.")
	}
	return p.o.Successors.PlanOn(ctx, q.Target.Agent, q.Target.SystemID,
		successor.Request{Name: q.Target.Name, Source: in.Source, Horizon: in.Horizon, Params: params})
}

// drop plans DROP PREDICTIVE INSTANCE, for the agent that has the instance.
func (p Planner) drop(ctx context.Context, q *state.Propose, name string) (*dropPlan, error) {
	q.Kind = state.DropInstance
	q.Target.Name = name
	plan := &dropPlan{Name: name, Size: p.size(name)}
	if p.o.Instances.Registry.Exists(name) {
		return plan, nil
	}
	found := p.o.Successors.Find(ctx, name)
	if found.State == successor.Primary {
		return nil, isPrimary(name)
	}
	q.Target.Agent = cmp.Or(found.Agent, p.o.Cluster.Local.ID())
	recorded := slices.ContainsFunc(p.o.Cluster.Local.Instances(), func(i state.Instance) bool {
		return i.Exists && i.Agent == q.Target.Agent && i.Name == name
	})
	if !recorded && found.State != "" && found.State != successor.Building {
		q.Kind = state.DropFormerPrimary
		plan.Data = "removed only if an agent built this server"
	}
	return plan, nil
}

func isPrimary(name string) error {
	return sqlerr.New(sqlerr.ObjectNotInState, "%q has taken over: it is the primary now", name)
}

// dropFormer drops a former primary, unless a later switchover has made it the primary again.
func (e *Executor) dropFormer(ctx context.Context, name string) error {
	for _, s := range e.o.Successors.List() {
		if s.Name == name && s.State == successor.Primary {
			return isPrimary(name)
		} else if s.Name == name {
			return e.o.Successors.Drop(ctx, name)
		}
	}
	return nil
}

// switchOver plans a switchover. The old primary becomes a standby of the successor. Only the agent on the primary's
// host can stop it, so the request targets the agent that the client connected to, even if that agent relays the session.
func (p Planner) switchOver(ctx context.Context, q *state.Propose, st ast.SwitchOver, via string) (switchover.Plan, error) {
	q.Kind, q.Target.Name, q.Target.Agent = state.SwitchOver, st.Name, via
	planned, err := p.o.Successors.PlanSwitchOn(ctx, via, coordinator.SwitchRequest{Name: st.Name, Params: st.Params.Map()})
	plan := planned.Plan
	switch {
	case plan.Manager != "":
		q.Args = map[string]string{state.ArgManager: plan.Manager}
	case plan.Agent != "":
		q.Args = map[string]string{state.ArgManager: "agent " + plan.Agent}
	default:
		q.Args = map[string]string{state.ArgStandby: planned.Standby}
	}
	return plan, err
}

// Agents implements switchover.Cluster.
type Agents struct{ *cluster.Node }

func (a Agents) ID() string { return a.Local.ID() }

func (a Agents) Request(id uint64) (state.Request, error) { return a.Local.Request(id) }

func (a Agents) Host(agent string) (host string) {
	for _, m := range a.Fleet() {
		if m.ID == agent {
			host, _, _ = net.SplitHostPort(m.Addr)
		}
	}
	return host
}

func (a Agents) Voters() int {
	return len(slices.DeleteFunc(a.Fleet(), func(m cluster.Report) bool { return !m.Voter }))
}

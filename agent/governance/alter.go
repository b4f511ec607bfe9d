package governance

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/engine"
)

// alterKind uses AlterInstance where it can, because agents of earlier releases know only that kind.
func alterKind(st ast.AlterInstance) state.Kind {
	switch {
	case st.Refresh:
		return state.RefreshInstance
	case st.Reset:
		return state.ResetInstance
	case slices.ContainsFunc(st.Params, func(p ast.Param) bool { return p.Name != "ttl" && p.Name != "max_size" }):
		return state.ReconfigureInstance
	}
	return state.AlterInstance
}

func (p Planner) alterInstance(ctx context.Context, q *state.Propose, in engine.Intent, st ast.AlterInstance) (
	orchestrator.Alteration, error) {
	q.Kind, q.Target.Name, q.Args = alterKind(st), st.Name, st.Params.Map()
	q.Base = p.o.Cluster.Local.Versions(q.Kind, q.Target) // must precede the reads for the plan

	plan, err := p.o.Instances.PlanAlter(ctx, orchestrator.AlterRequest{Name: st.Name, Source: in.Source,
		Params: st.Params.Map(), Horizon: in.Horizon, Refresh: st.Refresh, Reset: st.Reset})
	if plan.Build != nil {
		q.Args[state.ArgRebuild] = "on"
	}
	return plan, err
}

func (e *Executor) alterInstance(ctx context.Context, r state.Request) (string, error) {
	var plan orchestrator.Alteration
	if err := json.Unmarshal([]byte(r.Plan), &plan); err != nil {
		return "", fmt.Errorf("read plan: %w", err)
	}
	if plan.Method == "" { // proposed by an earlier release, which changed only ttl and max_size
		plan.Method, plan.Set = orchestrator.InPlace, r.Args
	}

	if plan.Build != nil {
		if err := e.o.Databases.WaitReady(ctx, plan.Build.Source); err != nil {
			return "", err
		}
	}
	return "altered", e.o.Instances.Alter(ctx, r.Target.Name, plan, r.Hash)
}

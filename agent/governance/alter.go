package governance

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"foreshadow/agent/orchestrator/plan"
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
	plan.Alteration, error) {
	p.setTarget(q, alterKind(st), st.Name)
	q.Args = st.Params.Map()

	alteration, err := p.o.Instances.PlanAlter(ctx, plan.AlterRequest{Name: st.Name, Source: in.Source,
		Params: st.Params.Map(), Horizon: in.Horizon, Refresh: st.Refresh, Reset: st.Reset})
	if alteration.Build != nil {
		q.Args[state.ArgRebuild] = "on"
	}
	return alteration, err
}

func (e *Executor) alterInstance(ctx context.Context, r state.Request) (string, error) {
	// Plans of earlier releases name no method.
	alteration := plan.Alteration{Method: plan.InPlace, Set: maps.Clone(r.Args)}
	delete(alteration.Set, state.ArgRebuild)
	if err := json.Unmarshal([]byte(r.Plan), &alteration); err != nil {
		return "", fmt.Errorf("read plan: %w", err)
	}

	if alteration.Build != nil {
		if err := e.o.Databases.WaitReady(ctx, alteration.Build.Source); err != nil {
			return "", err
		}
	}
	return "altered", e.o.Instances.Alter(ctx, r.Target.Name, alteration, r.Hash)
}

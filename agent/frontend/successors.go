package frontend

import (
	"context"
	"slices"
	"time"

	"foreshadow/agent/successor/coordinator"
	"foreshadow/cluster/state"
	"foreshadow/sql/engine"
)

// sharers returns the other agents that follow this agent's primary.
func (v Views) sharers() []fleetAgent {
	system, group := v.o.Databases.SystemID(), v.o.Settings.Source.Group // an observer has no system identifier
	return slices.DeleteFunc(decodeFleet(v.o.Cluster.Fleet(), time.Now()), func(a fleetAgent) bool {
		return a.Self || (system == "" || a.System != system) && (group == "" || a.Group.Claim.Group != group)
	})
}

// Partners returns the agents that report successors of this agent's primary, or that are about to.
func (v Views) Partners() (all []coordinator.Partner) {
	const reportDelay = time.Minute
	busy := map[string]bool{}
	for _, r := range v.o.Cluster.Local.Recent() {
		if (r.Kind.Family() == state.CreateInstance || r.Kind == state.SwitchOver) && time.Since(r.ChangedAt.Time()) < reportDelay {
			busy[r.Target.Agent] = true
		}
	}
	for _, a := range v.sharers() {
		if len(a.Successors) > 0 || busy[a.ID] {
			all = append(all, coordinator.Partner{Agent: a.ID, Reporting: a.Reporting, Successors: a.Successors})
		}
	}
	return all
}

// Rehearsed returns when a rehearsal last passed on any agent of this primary.
func (v Views) Rehearsed() time.Time {
	last := v.o.Rehearsals.LastPass()
	for _, a := range v.sharers() {
		if a.Rehearsed.After(last) {
			last = a.Rehearsed
		}
	}
	return last
}

// successors is the view foreshadow.successors.
func (v Views) successors(ctx context.Context, _ engine.Login) (rows [][]any, err error) {
	for _, s := range v.o.Successors.All(ctx) {
		rows = append(rows, []any{s.Name, s.State, s.Item, s.OK, nullIfZero(s.Found), nullIfZero(s.Needed), timeOrNull(s.CheckedAt)})
	}
	return rows, nil
}

package governance

import (
	"context"
	"slices"
	"strings"

	"foreshadow/cluster"
	"foreshadow/cluster/state"
)

// dropAgent plans ALTER CLUSTER DROP AGENT. It lists what is lost, and what a new owner inherits.
func (p Planner) dropAgent(agent string) dropAgentPlan {
	local := p.o.Cluster.Local
	held := local.Holdings(agent)
	group := local.GroupOf(agent)
	owner := local.Ownership(group).Owner
	hasHeir := owner == agent && slices.ContainsFunc(p.o.Cluster.Fleet(), func(other cluster.Report) bool {
		return other.ID != agent && local.GroupOf(other.ID) == group
	})

	history := append([]string{"the captured history"}, held.Snapshots...)
	plan := dropAgentPlan{Agent: agent, Transferred: held.Decisions}
	lost := held.Local
	switch {
	case owner != "" && owner != agent: // an observer
		plan.Transferred = nil
	case !hasHeir:
		plan.Transferred = nil
		lost = slices.Concat(history, held.Decisions, lost)
	case local.GroupOf(local.ID()) != group: // this agent's settings do not apply
		plan.LostWithoutObjectStorage = history
	case p.o.ObjectStorage:
		plan.Transferred = append(history, held.Decisions...)
		lost = append(lost, "history that has not reached object storage")
	default:
		lost = append(history, lost...)
	}

	plan.Lost = append(lost, "the agent's reports, exports and undelivered notices")
	if hasHeir {
		plan.Exclusions = describeInheritance(local.Exclusions(group))
	}
	return plan
}

// describeInheritance says what becomes of an owner's exclusions.
func describeInheritance(recorded *state.Exclusions) string {
	switch {
	case recorded == nil:
		return "not recorded, which needs all agents upgraded and running; " +
			"first give every agent of the group the owner's source.exclude, with the objects' current names"
	case len(recorded.Entries) == 0:
		return "none"
	}
	return "the next owner inherits " + strings.Join(recorded.Entries, ", ")
}

// ReplicateSnapshots keeps the records of the group's snapshots on this agent.
func (d Reconciler) ReplicateSnapshots(ctx context.Context) error {
	done := map[uint64]bool{}      // by request; false after a logged failure
	amendedBy := map[uint64]bool{} // the erasures that have ended
	return d.repeat(ctx, func() {
		if group := d.o.Cluster.Local.GroupOf(d.o.Cluster.Local.ID()); group != "" {
			for _, r := range d.o.Cluster.Local.Recent() {
				if r.Kind == state.Erase && r.Phase.Final() && !amendedBy[r.ID] {
					amendedBy[r.ID] = true
					clear(done)
				}
			}
			d.replicateRecords(ctx, group, done)
		}
	})
}

func (d Reconciler) replicateRecords(ctx context.Context, group string, done map[uint64]bool) {
	local := d.o.Cluster.Local
	var agents []string
	for _, a := range d.o.Cluster.Fleet() {
		if a.ID != local.ID() && a.Reporting && local.GroupOf(a.ID) == group {
			agents = append(agents, a.ID)
		}
	}
	drops := slices.DeleteFunc(local.Recent(), func(r state.Request) bool {
		return r.Kind != state.DropSnapshot || r.Phase != state.Executed
	})

	for _, r := range append(local.Snapshots(), drops...) {
		finished, tried := done[r.ID]
		var err error
		switch {
		case finished || local.GroupOf(r.Target.Agent) != group:
			continue
		case r.Kind == state.DropSnapshot:
			err = d.o.Snapshots.RemoveRecord(r)
		case slices.Contains(agents, r.Target.Agent):
			err = d.o.Snapshots.ReplaceRecord(ctx, r, d.o.Cluster, []string{r.Target.Agent})
		default:
			err = d.o.Snapshots.FetchRecord(ctx, r, d.o.Cluster, agents)
			if err == nil && r.Target.Agent != local.ID() {
				continue // only the owner's record is sure to have all amendments
			}
		}
		if err != nil && !tried {
			d.o.Log.Warn("could not replicate the record of a snapshot; retrying", "request", r.ID, "error", err)
		}
		done[r.ID] = err == nil
	}
}

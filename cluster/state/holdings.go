package state

import "fmt"

// Holdings describes what the state records for an agent, for the plan of DropAgent.
type Holdings struct {
	Decisions []string // what a new owner inherits, besides the snapshots
	Snapshots []string
	Local     []string // what no other agent can take over
}

// Holdings omits logins and columns, because every login can read the plan.
func (s *State) Holdings(agent string) (h Holdings) {
	for _, m := range s.d.modelsOf(agent) {
		if m.Initialized {
			h.Decisions = append(h.Decisions, "model parameters of "+m.Source)
		}
		if m.Activation != "" {
			h.Decisions = append(h.Decisions, "the decision that instances of "+m.Source+" are "+m.Activation)
		}
	}
	for _, p := range s.Policies() {
		if p.Request.Target.Agent == agent {
			h.Decisions = append(h.Decisions, "policy "+p.Request.Target.Name)
		}
	}
	for _, g := range s.TestGrants(agent) {
		h.Decisions = append(h.Decisions, fmt.Sprintf("test grant on %s (request %d)", g.Instance, g.Request))
	}

	for _, r := range s.Snapshots() {
		if r.Target.Agent == agent {
			h.Snapshots = append(h.Snapshots, "snapshot "+r.Target.Name)
		}
	}

	for _, in := range s.Instances() {
		if in.Exists && in.Agent == agent {
			h.Local = append(h.Local, "instance "+in.Name)
		}
	}
	for _, r := range s.d.Requests {
		if !r.Phase.Final() && r.Target.Agent == agent {
			h.Local = append(h.Local, fmt.Sprintf("request %d (%s, %s)", r.ID, r.Title(), r.Phase))
		}
	}
	return h
}

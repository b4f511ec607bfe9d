package state

// JoinGroup records the group in an agent's settings, or that it has none. The agents of a group serve the same
// databases.
type JoinGroup struct {
	Agent string `json:"agent"`
	Group string `json:"group,omitempty"`
}

// Caller returns the only agent that may send the command.
func (c *JoinGroup) Caller() string { return c.Agent }

func (c *JoinGroup) apply(x *step) (uint64, *Refusal) {
	switch before := x.d.Groups[c.Agent]; c.Group {
	case before:
	case "":
		delete(x.d.Groups, c.Agent)
		x.audit("agent "+c.Agent, "LEAVE GROUP", 0, before)
	default:
		put(&x.d.Groups, c.Agent, c.Group)
		x.audit("agent "+c.Agent, "JOIN GROUP", 0, c.Group)
	}
	return 0, nil
}

// GroupOf returns an agent's group, or "". A dropped agent keeps its group.
func (s *State) GroupOf(agent string) string { return s.d.Groups[agent] }

// setActivation activates or deactivates a source on every agent of the target's group, because any of them can host
// a successor or become the owner.
func (x *step) setActivation(t Target, activation string) {
	targets := []Target{t}
	for _, agent := range sortedKeys(x.d.Groups) {
		if agent != t.Agent && x.d.Groups[agent] == x.d.Groups[t.Agent] {
			targets = append(targets, Target{Agent: agent, Source: t.Source})
		}
	}
	for _, t := range targets {
		x.model(t).Activation = activation
		x.bump(activationKey(t))
	}
}

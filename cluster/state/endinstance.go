package state

// EndInstance is an agent's report that one of its instances has expired or lost its data.
type EndInstance struct {
	Agent  string `json:"agent"`
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// Caller returns the only agent that may send the command.
func (c *EndInstance) Caller() string { return c.Agent }

// apply makes the open requests for the instance stale. It is idempotent.
func (c *EndInstance) apply(x *step) (uint64, *Refusal) {
	t := Target{Agent: c.Agent, Name: c.Name}
	in, ok := x.d.Instances[instanceKey(t)]
	if !ok {
		return 0, refuse(codeUndefined, "predictive instance %q does not exist", c.Name)
	}
	if in.Exists {
		x.endInstance(in)
		x.audit("agent "+c.Agent, "END INSTANCE", in.Request, t.String()+": "+truncate(c.Reason))
	}
	return in.Request, nil
}

package state

// Deactivate immediately forbids new predictive instances of one source. One account is enough; ACTIVATE needs both.
type Deactivate struct {
	By     string `json:"by"`
	Agent  string `json:"agent"`
	Source string `json:"source"`
}

// apply makes the open requests that depend on the activation stale.
func (c *Deactivate) apply(x *step) (uint64, *Refusal) {
	m, refusal := x.decider(c.By, "deactivate predictive instances")
	if refusal != nil {
		return 0, refusal
	}
	t := Target{Agent: c.Agent, Source: c.Source}
	x.setActivation(t, inactive)
	x.audit(c.By, "DEACTIVATE", 0, t.String()+" by account "+m.Account)
	return 0, nil
}

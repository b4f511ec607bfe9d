package state

// PausePolicy immediately stops a policy. One account is enough; RESUME PREDICTIVE POLICY needs both.
type PausePolicy struct {
	By     string `json:"by"`
	Agent  string `json:"agent"`
	Name   string `json:"name"`
	Reason string `json:"reason,omitempty"`
}

// apply makes a pending RESUME stale, even if the policy is already paused.
func (c *PausePolicy) apply(x *step) (uint64, *Refusal) {
	m, refusal := x.decider(c.By, "pause policies")
	if refusal != nil {
		return 0, refusal
	}
	t := Target{Agent: c.Agent, Name: c.Name}
	p, ok := x.d.Policies[policyKey(t)]
	if !ok {
		return 0, noPolicy(c.Name)
	}
	p.Paused, p.PausedBy, p.Reason = true, c.By, truncate(c.Reason)
	x.bump(pauseKey(t))
	x.audit(c.By, "PAUSE POLICY", 0, withReason("policy "+t.String()+" by account "+m.Account, p.Reason))
	return 0, nil
}

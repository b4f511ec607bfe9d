package state

// Freeze immediately blocks all proposals, approvals and claims until both accounts approve UNFREEZE. One account is
// enough. Freezing again makes a pending UNFREEZE stale.
type Freeze struct {
	By     string `json:"by"`
	Reason string `json:"reason,omitempty"`
}

// apply does not affect requests that are already claimed.
func (c *Freeze) apply(x *step) (uint64, *Refusal) {
	m, refusal := x.decider(c.By, "freeze governance")
	if refusal != nil {
		return 0, refusal
	}
	reason := withReason("by "+c.By+" of "+m.Account, c.Reason)
	x.d.Frozen, x.d.FreezeReason = true, reason
	x.bump(freezeKey)
	x.audit(c.By, "FREEZE", 0, reason)
	return 0, nil
}

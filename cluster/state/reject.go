package state

// Reject ends an unclaimed request. One member of either account is enough.
type Reject struct {
	By     string `json:"by"`
	ID     uint64 `json:"id"`
	Reason string `json:"reason,omitempty"`
}

func (c *Reject) apply(x *step) (uint64, *Refusal) {
	m, r, refusal := x.deciding(c.By, "reject requests", c.ID)
	if refusal != nil {
		return c.ID, refusal
	}
	if !r.Phase.Open() {
		return c.ID, notPending(r)
	}
	x.move(r, Rejected, c.By, "REJECT", withReason("by account "+m.Account, c.Reason))
	return r.ID, nil
}

package state

// Fail reports that a claimed request has failed and that its work was fully undone.
type Fail struct {
	Hold
	Reason string `json:"reason"`
}

func (c *Fail) apply(x *step) (uint64, *Refusal) {
	return c.end(x, Failed, "FAIL", c.Reason, func(*Request) {})
}

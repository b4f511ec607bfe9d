package state

// Complete reports that a claimed request has succeeded, with the executor's receipt.
type Complete struct {
	Hold
	Receipt string `json:"receipt,omitempty"`
}

func (c *Complete) apply(x *step) (uint64, *Refusal) {
	return c.end(x, Executed, "EXECUTE", c.Receipt, func(r *Request) { kinds[r.Kind].effect(x, r) })
}

package state

// Renew extends the lease of a claimed request. The request becomes INDETERMINATE if the lease expires.
type Renew struct{ Hold }

// apply writes no audit entry, because the phase does not change.
func (c *Renew) apply(x *step) (uint64, *Refusal) {
	r, refusal := c.request(x)
	if refusal == nil && r.Phase == Executing {
		r.Lease = x.d.Clock + LeaseTTL
	}
	return c.ID, refusal
}

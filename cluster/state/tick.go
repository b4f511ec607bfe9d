package state

// Tick carries only the leader's time, so that requests and leases expire while the cluster is idle.
type Tick struct{}

func (c *Tick) apply(*step) (uint64, *Refusal) { return 0, nil }

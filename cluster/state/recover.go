package state

import "strconv"

// Recover restarts the cluster from one agent's replica after the majority was lost. It is written only while the agent
// is stopped. The replica may lack recent decisions and include uncommitted ones, so all open requests end and
// governance is frozen until both accounts unfreeze it.
type Recover struct {
	Agent string `json:"agent"`
}

func (c *Recover) apply(x *step) (uint64, *Refusal) {
	x.d.Recoveries++
	for _, r := range x.d.Requests {
		if r.Phase.Open() {
			x.move(r, Stale, "operator", "STALE", "the cluster was recovered from the copy of agent "+c.Agent)
		}
	}
	for _, p := range x.d.Policies { // a PAUSE may have been lost
		p.Paused, p.PausedBy, p.Reason = true, "operator", "the cluster was recovered from the copy of agent "+c.Agent
	}
	x.d.Frozen = true
	x.d.FreezeReason = "the cluster was recovered from the copy of agent " + c.Agent
	x.bump(freezeKey)
	x.audit("operator", "RECOVER", 0, "from the copy of agent "+c.Agent)
	x.d.Recovered = x.d.Audit[len(x.d.Audit)-1].Hash[:16]
	return 0, nil
}

// History returns the cluster ID plus an ID of the last recovery, which distinguishes replicas that were recovered
// separately. Agents with different histories must not replicate to each other. It is "" before Bootstrap.
func (s *State) History() string {
	switch {
	case s.d.Recovered != "":
		return s.d.Cluster + "." + s.d.Recovered
	case s.d.Recoveries > 0: // older builds only counted recoveries
		return s.d.Cluster + "." + strconv.FormatUint(s.d.Recoveries, 10)
	}
	return s.d.Cluster
}

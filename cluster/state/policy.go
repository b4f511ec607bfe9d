package state

import "cmp"

// Policy is a standing approval of automatic runs. Its request defines the limits; see envelope.
type Policy struct {
	Request  Request // the request that created or last altered the policy, with its current target
	Paused   bool
	PausedBy string // a login
	Reason   string

	// Runs counts the runs approved since Request; Instances counts existing and upcoming instances.
	Runs, Instances int

	Waits string // why the next run would need manual approval, if known
}

// policy is the stored form of a Policy.
type policy struct {
	Request  uint64 `json:"request"`
	Runs     int    `json:"runs,omitempty"`
	Paused   bool   `json:"paused,omitempty"`
	PausedBy string `json:"paused_by,omitempty"`
	Reason   string `json:"reason,omitempty"`
}

func policyKey(t Target) string { return "policy/" + t.Agent + "/" + t.Name }

// Policies returns all policies, ordered by agent and name.
func (s *State) Policies() (out []Policy) {
	for _, key := range sortedKeys(s.d.Policies) {
		p := s.d.Policies[key]
		r := s.d.find(p.Request)
		current := s.d.transferred(r).clone()
		current.ChangedAt = max(r.ChangedAt, s.d.Transfers[r.ID].At) // a new owner must not repeat scheduled runs
		out = append(out, Policy{Request: current, Paused: p.Paused, PausedBy: p.PausedBy, Reason: p.Reason,
			Runs: p.Runs, Instances: s.d.instancesOf(current.Target, nil),
			Waits: cmp.Or(s.d.inactiveReason(r), p.usedUp(envelopeOf(r)))})
	}
	return out
}

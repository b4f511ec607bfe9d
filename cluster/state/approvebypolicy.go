package state

import "fmt"

// ApproveByPolicy approves a request using a policy's standing approval. The policy's agent submits it, and every
// replica checks that the request is within the policy's limits. A request that exceeds them stays pending.
type ApproveByPolicy struct {
	Agent  string `json:"agent"`
	ID     uint64 `json:"id"`
	Hash   string `json:"hash"`
	Policy uint64 `json:"policy"` // the request that created or last altered the policy
}

// Caller returns the only agent that may send the command.
func (c *ApproveByPolicy) Caller() string { return c.Agent }

// apply counts the run against the policy, even if the request is later stopped before it starts.
func (c *ApproveByPolicy) apply(x *step) (uint64, *Refusal) {
	r, refusal := x.request(c.ID)
	switch {
	case refusal != nil:
		return c.ID, refusal
	case r.Phase != Pending:
		return c.ID, notPending(r)
	case r.Target.Agent != c.Agent:
		return c.ID, refuse(codePrivilege, "request %d belongs to agent %q", r.ID, r.Target.Agent)
	case c.Hash != r.Hash:
		return c.ID, refuse(codeNotInState, "the hash given is not the hash of request %d", r.ID)
	case x.d.Frozen:
		return c.ID, x.frozen()
	}

	if refusal := kinds[r.Kind].check(x.d, r); refusal != nil {
		return c.ID, refusal
	}
	if refusal := x.d.policyApproves(c.Policy, r); refusal != nil {
		return c.ID, refusal
	}

	made := x.d.transferred(x.d.find(c.Policy))
	p, e := x.d.Policies[policyKey(made.Target)], envelopeOf(made)
	if why := p.usedUp(e); why != "" {
		return c.ID, exceedsPolicy(made, "%s", why)
	}
	p.Runs++
	r.Policy = made.ID
	x.move(r, Approved, "policy "+made.Target.String(), "APPROVE",
		fmt.Sprintf("by request %d, run %d of %d hash %s", made.ID, p.Runs, e.runs, r.Hash))
	return r.ID, nil
}

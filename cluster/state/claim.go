package state

import "slices"

// Claim starts the execution of an approved request on its target agent. It succeeds once, and its log index becomes
// the fencing token of every effect. All conditions are checked when the command is applied, not by an earlier read.
type Claim struct {
	ID    uint64 `json:"id"`
	Agent string `json:"agent"`
}

// Caller returns the only agent that may send the command.
func (c *Claim) Caller() string { return c.Agent }

func (c *Claim) apply(x *step) (uint64, *Refusal) {
	r, refusal := x.request(c.ID)
	switch {
	case refusal != nil:
		return c.ID, refusal
	case r.Phase != Approved:
		return c.ID, notPending(r)
	case r.Target.Agent != c.Agent || c.Agent == "":
		return c.ID, refuse(codePrivilege, "request %d belongs to agent %q", r.ID, r.Target.Agent)
	case x.d.Frozen:
		return c.ID, x.frozen()
	}

	if refusal := x.d.quorum(r); refusal != nil {
		return c.ID, refusal
	}
	if refusal := kinds[r.Kind].check(x.d, r); refusal != nil {
		return c.ID, refusal
	}

	for _, o := range x.d.Requests {
		if o.Phase.Claimed() && o.sharesObject(r) {
			return c.ID, refuse(codeNotInState, "request %d is still at work on %s", o.ID, r.Target)
		}
	}
	r.Fence = x.index
	r.Lease = x.d.Clock + LeaseTTL
	x.move(r, Executing, "agent "+c.Agent, "CLAIM", "hash "+r.Hash)
	return r.ID, nil
}

// sharesObject reports whether two requests must not execute concurrently.
func (r *Request) sharesObject(o *Request) bool {
	return slices.ContainsFunc(r.objects(), func(key string) bool { return slices.Contains(o.objects(), key) })
}

func (r *Request) objects() (keys []string) {
	for _, key := range kinds[r.Kind].locks {
		keys = append(keys, key(r.Target))
	}
	if object := kinds[r.Kind].object; object != nil {
		keys = append(keys, object(r))
	}
	return keys
}

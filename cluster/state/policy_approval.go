package state

import (
	"fmt"
	"strings"
)

// A policy's standing approval is valid while its two approvers are still members and still own their keys. Other
// membership changes do not affect it.

// policyApproves returns nil if the policy defined by request id approves r. It does not check the run count, which may
// already include r.
func (d *data) policyApproves(id uint64, r *Request) *Refusal {
	made := d.find(id)
	if made == nil || made.Kind != CreatePolicy && made.Kind != AlterPolicy {
		return refuse(codeUndefined, "request %d has no predictive policy in force", id)
	}
	current := d.transferred(made)
	if refusal := Covers(current, r); refusal != nil {
		return refusal
	}
	if why := d.inactiveReason(made); why != "" {
		return exceedsPolicy(made, "%s", why)
	}
	if in := d.Instances[instanceKey(r.Target)]; in != nil && in.Exists && r.Args[ArgReplaceInstance] != "" {
		if made.Args[ArgReplaceInstance] == "" || in.Policy != made.Target.Name {
			return exceedsPolicy(made, "it may not replace instance %s", in.Name)
		}
		return nil // the number of instances stays the same
	}
	if most := envelopeOf(made).instances; r.Kind.Family() == CreateInstance && d.instancesOf(current.Target, r) >= most {
		return exceedsPolicy(made, "it has as many instances as it may, %d", most)
	}
	return nil
}

// isPolicyRun reports whether a proposal is a run that a policy would approve, with no identical request open.
func (x *step) isPolicyRun(c *Propose) bool {
	run := c.request(x)
	for _, r := range x.d.Requests {
		if r.Phase.Open() && r.Proposer == c.By && r.Target.Agent == run.Target.Agent &&
			statement(r.Statement) == statement(run.Statement) {
			return false
		}
	}
	for _, p := range x.d.Policies {
		if x.d.policyApproves(p.Request, run) == nil && p.usedUp(envelopeOf(x.d.find(p.Request))) == "" {
			return true
		}
	}
	return false
}

// inactiveReason returns why a policy currently approves nothing, or "".
func (d *data) inactiveReason(made *Request) string {
	p := d.Policies[policyKey(d.transferred(made).Target)]
	switch {
	case p == nil || p.Request != made.ID:
		return "it was altered or dropped"
	case p.Paused:
		return strings.TrimSuffix(p.PausedBy+" has paused it: "+p.Reason, ": ")
	}
	if why := envelopeOf(made).invalidReason(d.Clock); why != "" {
		return why
	}
	if refusal := d.quorum(withFence(made, 0)); refusal != nil {
		return "its own approval counts no longer: " + refusal.Message
	}
	return ""
}

// withFence returns a copy of a policy's request with a run's fence (0 if unclaimed), so that its signatures are
// checked as of that claim.
func withFence(made *Request, fence uint64) *Request {
	r := *made
	r.Fence = fence
	return &r
}

// usedUp returns a message if the policy has no runs left, or "".
func (p *policy) usedUp(e envelope) string {
	if e.action == "" || p.Runs < e.runs {
		return ""
	}
	return fmt.Sprintf("its %d runs are used up", e.runs)
}

// instancesOf counts a policy's existing and upcoming instances, excluding the request but.
func (d *data) instancesOf(policy Target, but *Request) (n int) {
	for _, in := range d.Instances {
		if in.Exists && in.Agent == policy.Agent && in.Policy == policy.Name {
			n++
		}
	}
	for _, r := range d.Requests {
		if r.Policy != 0 && r.Kind.Family() == CreateInstance && !r.Phase.Final() && r != but &&
			r.Target.Agent == policy.Agent && d.find(r.Policy).Target.Name == policy.Name {
			n++
		}
	}
	return n
}

// sweepPolicies returns requests to PENDING when their policy no longer approves them. It runs after every command, so
// pausing a policy also stops its unclaimed runs.
func (x *step) sweepPolicies() {
	for _, r := range x.d.Requests {
		if r.Phase != Approved || r.Policy == 0 {
			continue
		}
		if refusal := x.d.policyApproves(r.Policy, r); refusal != nil {
			x.move(r, Pending, "cluster", "REVOKE", refusal.Message)
		}
	}
}

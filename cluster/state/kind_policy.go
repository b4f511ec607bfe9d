package state

import "cmp"

// pauseKey is incremented by every PAUSE.
func pauseKey(t Target) string { return "pause/" + t.Agent + "/" + t.Name }

func noPolicy(name string) *Refusal {
	return refuse(codeUndefined, "predictive policy %q does not exist", name).
		hint("SELECT * FROM foreshadow.policies lists them.")
}

func checkCreatePolicy(d *data, r *Request) *Refusal {
	if r.Target.Name == "" || r.Target.Agent == "" {
		return refuse(codeInvalidName, "a predictive policy needs a name and an agent")
	}
	if d.Policies[policyKey(r.Target)] != nil {
		return refuse(codeDuplicate, "predictive policy %q already exists", r.Target.Name)
	}
	return checkEnvelope(r, d.Clock)
}

func checkPolicy(d *data, r *Request) *Refusal {
	if d.Policies[policyKey(r.Target)] == nil {
		return noPolicy(r.Target.Name)
	}
	return nil
}

// checkAlterPolicy requires the complete envelope, including unchanged limits.
func checkAlterPolicy(d *data, r *Request) *Refusal {
	if refusal := checkPolicy(d, r); refusal != nil {
		return refusal
	}
	return checkEnvelope(r, d.Clock)
}

// setPolicy installs a policy's definition and resets its run count. A paused policy stays paused.
func setPolicy(x *step, r *Request) string {
	key := policyKey(r.Target)
	if x.d.Policies == nil {
		x.d.Policies = map[string]*policy{}
	}
	p := cmp.Or(x.d.Policies[key], &policy{})
	p.Request, p.Runs = r.ID, 0
	x.d.Policies[key] = p
	x.bump(key)
	if p.Paused {
		return "policy " + r.Target.String() + " is altered, and still paused"
	}
	return "policy " + r.Target.String() + " is in force"
}

func dropPolicy(x *step, r *Request) string {
	delete(x.d.Policies, policyKey(r.Target))
	x.bump(policyKey(r.Target))
	return "policy " + r.Target.String() + " is no longer in force"
}

func checkResumePolicy(d *data, r *Request) *Refusal {
	if refusal := checkPolicy(d, r); refusal != nil {
		return refusal
	}
	if !d.Policies[policyKey(r.Target)].Paused {
		return refuse(codeNotInState, "predictive policy %q is not paused", r.Target.Name)
	}
	return nil
}

func resumePolicy(x *step, r *Request) string {
	p := x.d.Policies[policyKey(r.Target)]
	p.Paused, p.PausedBy, p.Reason = false, "", ""
	x.bump(pauseKey(r.Target))
	return "policy " + r.Target.String() + " goes on"
}

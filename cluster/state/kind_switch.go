package state

// ArgStandby names the standby that the old primary becomes in a SwitchOver, or is "".
const ArgStandby = "standby"

// ArgManager names who promotes the new primary in a SwitchOver: an external manager such as Patroni, or another agent.
// "" means the target agent.
const ArgManager = "manager"

// primaryKey versions the identity of an agent's primary.
func primaryKey(t Target) string { return "primary/" + t.Agent }

// checkSwitchOver requires an existing successor and a free name for the old primary, which may take the successor's
// name. An external manager's servers are not checked.
func checkSwitchOver(d *data, r *Request) *Refusal {
	if r.Args[ArgManager] != "" {
		return nil
	}
	if refusal := checkInstance(d, r); refusal != nil {
		return refusal
	}
	old := r.Args[ArgStandby]
	if in, ok := d.Instances[instanceKey(Target{Agent: r.Target.Agent, Name: old})]; ok && in.Exists && old != r.Target.Name {
		return refuse(codeDuplicate, "predictive instance %q already exists", old)
	}
	return nil
}

// switchOver removes the successor from the predictive instances, so that the new primary cannot be dropped. Other
// switchover requests were planned for the old primary and become stale.
func switchOver(x *step, r *Request) string {
	x.bump(primaryKey(r.Target))
	if r.Args[ArgManager] != "" {
		return ""
	}
	dropInstance(x, r)
	if old := r.Args[ArgStandby]; old != "" {
		standby := *r
		standby.Target.Name = old
		createInstance(x, &standby)
	}
	return ""
}

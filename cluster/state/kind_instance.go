package state

func checkCreate(d *data, r *Request) *Refusal {
	if r.Target.Name == "" {
		return refuse(codeInvalidName, "a predictive instance needs a name")
	}
	if in, ok := d.Instances[instanceKey(r.Target)]; ok && in.Exists && r.Args[ArgReplaceInstance] == "" {
		return refuse(codeDuplicate, "predictive instance %q already exists", r.Target.Name)
	}
	return d.checkActive(r.Target)
}

func checkReconfigure(d *data, r *Request) *Refusal {
	if r.Args[ArgRebuild] != "" {
		return checkRebuild(d, r)
	}
	return checkInstance(d, r)
}

// checkRebuild requires an existing instance of a source whose instances are active.
func checkRebuild(d *data, r *Request) *Refusal {
	if refusal := checkInstance(d, r); refusal != nil {
		return refusal
	}
	return d.checkActive(Target{Agent: r.Target.Agent, Source: d.Instances[instanceKey(r.Target)].Source})
}

func (d *data) checkActive(t Target) *Refusal {
	if !d.modelOrDefault(t).Active(d.RequireActivation) {
		return refuse(codeNotInState, "predictive instances of source %q are not active", t.Source).
			hint("ACTIVATE PREDICTIVE INSTANCES asks both accounts for it.")
	}
	return nil
}

func checkInstance(d *data, r *Request) *Refusal {
	if in, ok := d.Instances[instanceKey(r.Target)]; !ok || !in.Exists {
		return refuse(codeUndefined, "predictive instance %q does not exist", r.Target.Name)
	}
	return nil
}

// createInstance records an instance. Its generation continues that of an earlier instance with the same name.
func createInstance(x *step, r *Request) string {
	key := instanceKey(r.Target)
	x.bump(key)
	x.d.Instances[key] = &Instance{
		Agent: r.Target.Agent, Name: r.Target.Name, Source: r.Target.Source, Exists: true, Generation: x.d.Versions[key],
		Request: r.ID,
	}
	x.d.Instances[key].setFollow(r)
	if made := x.d.find(r.Policy); made != nil {
		x.d.Instances[key].Policy = made.Target.Name
	}
	return ""
}

func alterInstance(x *step, r *Request) string {
	key := instanceKey(r.Target)
	x.bump(key)
	if in, ok := x.d.Instances[key]; ok {
		in.Generation = x.d.Versions[key]
		in.setFollow(r)
	}
	return ""
}

func dropInstance(x *step, r *Request) string {
	if in, ok := x.d.Instances[instanceKey(r.Target)]; ok {
		x.endInstance(in)
	}
	return ""
}

func (x *step) endInstance(in *Instance) {
	key := instanceKey(Target{Agent: in.Agent, Name: in.Name})
	x.bump(key)
	in.Exists = false
	in.Generation = x.d.Versions[key]
}

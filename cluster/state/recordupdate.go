package state

// Stages of an update, as the audit log names them.
const (
	BeginUpdate  = "BEGIN UPDATE"
	CommitUpdate = "COMMIT UPDATE"
	AbortUpdate  = "ABORT UPDATE"
)

// RecordUpdate authorizes and audits a stage of the update of an instance that follows the primary's schema. The agent
// begins an update, and later puts its result into service, only if the command succeeds.
type RecordUpdate struct {
	Agent    string `json:"agent"`
	Action   string `json:"action"`
	Instance string `json:"instance"`
	Method   string `json:"method"`
}

// Caller returns the only agent that may send the command.
func (c *RecordUpdate) Caller() string { return c.Agent }

func (c *RecordUpdate) apply(x *step) (uint64, *Refusal) {
	t := Target{Agent: c.Agent, Name: c.Instance}
	var refusal *Refusal
	switch c.Action {
	case BeginUpdate, CommitUpdate:
		refusal = x.checkUpdate(t)
	case AbortUpdate:
		refusal = checkInstance(x.d, &Request{Target: t})
	default:
		refusal = refuse(codeInvalid, "%q is not a stage of an update", c.Action)
	}
	if refusal != nil {
		return 0, refusal
	}

	x.audit("agent "+c.Agent, c.Action, x.d.Instances[instanceKey(t)].Follow, truncate(t.String()+": "+c.Method))
	return 0, nil
}

// CheckUpdate returns why an instance may not be updated now, or nil.
func (s *State) CheckUpdate(t Target) *Refusal { return (&step{d: &s.d}).checkUpdate(t) }

func (x *step) checkUpdate(t Target) *Refusal {
	if x.d.Frozen {
		return x.frozen()
	}
	if refusal := checkRebuild(x.d, &Request{Target: t}); refusal != nil {
		return refusal
	}
	if x.d.Instances[instanceKey(t)].Follow == 0 {
		return refuse(codePrivilege, "updates of predictive instance %q are not approved", t.Name)
	}
	return nil
}

// setFollow records or ends the standing approval of updates, if a request decides on it.
func (in *Instance) setFollow(r *Request) {
	switch r.Args[ArgFollow] {
	case "true":
		in.Follow = r.ID
	case "false":
		in.Follow = 0
	}
}

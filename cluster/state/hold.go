package state

// Hold identifies an agent's claim on a request. It is embedded in the commands that report on the claim.
type Hold struct {
	ID    uint64 `json:"id"`
	Fence uint64 `json:"fence"`
	Agent string `json:"agent"`
}

// Caller returns the only agent that may send the command.
func (h Hold) Caller() string { return h.Agent }

func (h Hold) request(x *step) (*Request, *Refusal) {
	r, refusal := x.request(h.ID)
	if refusal == nil && (r.Fence == 0 || r.Fence != h.Fence || r.Target.Agent != h.Agent) {
		refusal = refuse(codePrivilege, "agent %q does not hold request %d under fence %d", h.Agent, h.ID, h.Fence)
	}
	return r, refusal
}

// end applies an effect and moves the request to a final phase. It is idempotent.
func (h Hold) end(x *step, to Phase, action, detail string, effect func(*Request)) (uint64, *Refusal) {
	r, refusal := h.request(x)
	switch {
	case refusal != nil:
		return h.ID, refusal
	case r.Phase == to:
		return h.ID, nil
	case r.Phase != Executing && r.Phase != Indeterminate:
		return h.ID, notPending(r)
	}
	effect(r)
	x.move(r, to, "agent "+h.Agent, action, truncate(detail))
	return h.ID, nil
}

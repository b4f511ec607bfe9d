package state

// Stop asks an agent to abort a build or an erasure. One account is enough. The request stays EXECUTING until
// the agent reports that the work was abandoned or was already complete.
type Stop struct {
	By     string `json:"by"`
	ID     uint64 `json:"id"`
	Reason string `json:"reason,omitempty"`
}

func (c *Stop) apply(x *step) (uint64, *Refusal) {
	m, r, refusal := x.deciding(c.By, "stop requests", c.ID)
	if refusal != nil {
		return c.ID, refusal
	}
	if !r.Phase.Claimed() {
		return c.ID, notPending(r)
	}
	if !kinds[r.Kind].stoppable {
		return c.ID, refuse(codeNotInState, "request %d has begun and cannot be stopped", r.ID).
			hint("Undo it by a request of its own.")
	}
	if r.Stopped == "" {
		r.Stopped = withReason("stopped by "+c.By+" of account "+m.Account, c.Reason)
		if r.Kind == Erase {
			r.Stopped += "; the data may be partly erased, so propose the erasure again"
		}
		x.touch(r, c.By, "STOP", r.Stopped)
	}
	return r.ID, nil
}

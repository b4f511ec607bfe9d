package state

// Operations on a copy of an instance, as the audit log names them. EndCopy is the agent's report that a copy has
// expired, was lost or could not be made.
const (
	CreateCopy = "CREATE COPY"
	ResetCopy  = "RESET COPY"
	DropCopy   = "DROP COPY"
	EndCopy    = "END COPY"
)

// RecordCopy audits an operation on a copy. The agent checks the login's privilege and the approved number of copies,
// and acts only if the command succeeds.
type RecordCopy struct {
	Agent    string `json:"agent"`
	By       string `json:"by,omitempty"` // empty for EndCopy
	Action   string `json:"action"`
	Instance string `json:"instance"`
	Copy     string `json:"copy"`
}

// Caller returns the only agent that may send the command.
func (c *RecordCopy) Caller() string { return c.Agent }

func (c *RecordCopy) parent() Target { return Target{Agent: c.Agent, Name: c.Instance} }

func (c *RecordCopy) apply(x *step) (uint64, *Refusal) {
	if refusal := c.check(x); refusal != nil {
		return 0, refusal
	}

	actor := "agent " + c.Agent
	if c.Action != EndCopy {
		actor = c.By
		x.spend(c.By, 0)
	}
	x.audit(actor, c.Action, 0, truncate(c.Copy+" of "+c.parent().String()))
	return 0, nil
}

func (c *RecordCopy) check(x *step) *Refusal {
	switch {
	case c.Action == EndCopy:
		return nil
	case x.d.Frozen:
		return x.frozen()
	case c.Action == DropCopy:
		return nil
	case c.Action != CreateCopy && c.Action != ResetCopy:
		return refuse(codeInvalid, "%q is not an operation on a copy", c.Action)
	}

	if refusal := checkRebuild(x.d, &Request{Target: c.parent()}); refusal != nil {
		return refusal
	}
	return x.checkAllowance(c.By, 0)
}

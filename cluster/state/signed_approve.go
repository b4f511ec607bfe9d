package state

// SignedApprove is an Approve signed with the approver's key, so that neither an operator nor an agent can forge it.
type SignedApprove struct {
	Approve
	Signature string `json:"signature"` // in ssh-keygen's format
}

func (c *SignedApprove) apply(x *step) (uint64, *Refusal) {
	if refusal := unsigned(c.Signature); refusal != nil {
		return c.ID, refusal
	}
	return x.approve(&c.Approve, c.Signature)
}

func unsigned(signature string) *Refusal {
	if signature != "" {
		return nil
	}
	return refuse(codeInvalid, "the signature is empty").hint("ssh-keygen made none, and has said why.")
}

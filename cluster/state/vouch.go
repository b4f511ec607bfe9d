package state

// Vouch is an Approve by the account whose member gets an initial password. It carries the password's verifier.
type Vouch struct {
	Approve
	Verifier string `json:"verifier"`
}

func (c *Vouch) apply(x *step) (uint64, *Refusal) { return x.vouch(c, "") }

// vouch accepts the verifier only from the member's own account, so an approver who knows the password gains no new
// power.
func (x *step) vouch(c *Vouch, signature string) (uint64, *Refusal) {
	m, r, refusal := x.deciding(c.By, "approve requests", c.ID)
	if refusal != nil {
		return c.ID, refusal
	}
	if !r.Kind.FirstPassword() || m.Account != r.Args[ArgAccount] {
		return c.ID, refuse(codePrivilege, "account %s gives no first password in request %d", m.Account, r.ID)
	}
	if refusal := checkVerifier(c.Verifier); refusal != nil {
		return c.ID, refusal
	}
	before := r.Code
	r.Code = c.Verifier // set first: the approval may execute the request
	id, refusal := x.approve(&c.Approve, signature)
	if refusal != nil {
		r.Code = before
	}
	return id, refusal
}

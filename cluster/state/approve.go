package state

// Approve records one account's approval of a request, for the hash that the approver was shown.
type Approve struct {
	By   string `json:"by"`
	ID   uint64 `json:"id"`
	Hash string `json:"hash"`
}

func (c *Approve) apply(x *step) (uint64, *Refusal) { return x.approve(c, "") }

// approve counts people and accounts, not logins: a second approval by the same person or account is refused. A
// signature must be made with this login's key and cover exactly this approval.
func (x *step) approve(c *Approve, signature string) (uint64, *Refusal) {
	m, r, refusal := x.deciding(c.By, "approve requests", c.ID)
	if refusal != nil {
		return c.ID, refusal
	}
	if r.Kind.IsRevocation() {
		return c.ID, x.approveRevocation(r, m, c.Hash)
	}
	if refusal := x.mayApprove(r, m); refusal != nil {
		return c.ID, refusal
	}
	if c.Hash != r.Hash {
		return c.ID, refuse(codeNotInState, "the hash given is not the hash of request %d", r.ID).
			hint("Read it again with SHOW REQUEST %d and approve that hash.", r.ID)
	}

	a := Approval{Account: m.Account, Login: m.Login, Person: m.Person, Hash: r.Hash, At: x.d.Clock, Index: x.index,
		Signature: signature}
	if a.Key, refusal = x.d.signer(r, &a, r.Approvals); refusal != nil {
		return c.ID, refusal
	}
	r.Approvals = append(r.Approvals, a)
	detail := r.ApprovalDetail(x.d.Cluster, len(r.Approvals)-1)
	if x.d.quorum(r) != nil {
		x.touch(r, c.By, "APPROVE", detail)
		return r.ID, nil
	}
	x.move(r, Approved, c.By, "APPROVE", detail)
	if kinds[r.Kind].internal {
		x.executeHere(r)
	}
	return r.ID, nil
}

func (x *step) mayApprove(r *Request, m *Member) *Refusal {
	if r.Phase != Pending {
		return notPending(r)
	}
	for _, a := range r.ActiveApprovals() {
		if a.Login == m.Login || a.Person == m.Person {
			return refuse(codePrivilege, "%q has approved request %d already", a.Login, r.ID).
				hint("The second approval must come from another person, of account %s.", x.d.other(m.Account))
		}
		if a.Account == m.Account {
			return refuse(codePrivilege, "account %s has approved request %d already, by %q", m.Account, r.ID, a.Login).
				hint("The second approval must come from account %s.", x.d.other(m.Account))
		}
	}
	if x.d.Frozen && r.Kind != Unfreeze {
		return x.frozen()
	}
	return kinds[r.Kind].check(x.d, r)
}

func notPending(r *Request) *Refusal {
	f := refuse(codeNotInState, "request %d is %s", r.ID, r.Phase)
	if r.Phase.Final() {
		return f.hint("A request that has ended cannot be changed; propose it again.")
	}
	return f
}

// other returns the name of the other account.
func (d *data) other(account string) string {
	if d.Accounts[0].Name == account {
		return d.Accounts[1].Name
	}
	return d.Accounts[0].Name
}

// twoPeople checks that two people from different accounts have unrevoked approvals of the request's hash.
func twoPeople(r *Request) *Refusal {
	standing := r.ActiveApprovals()
	if len(standing) != 2 {
		return refuse(codeNotInState, "request %d has %d of 2 approvals", r.ID, len(standing))
	}
	a, b := standing[0], standing[1]
	if a.Account == b.Account || a.Person == b.Person || a.Hash != r.Hash || b.Hash != r.Hash {
		return refuse(codeNotInState,
			"the approvals of request %d do not come from two accounts and two people on one hash", r.ID)
	}
	return nil
}

// quorum checks that a request is approved, either by a policy or by two people who are still members of their
// accounts, with signatures if required. It runs at each approval and again at the claim.
func (d *data) quorum(r *Request) *Refusal {
	if r.Policy != 0 {
		return d.policyApproves(r.Policy, r)
	}
	if refusal := twoPeople(r); refusal != nil {
		return refusal
	}
	for _, ap := range r.ActiveApprovals() {
		m, ok := d.Members[ap.Login]
		if !ok || m.Account != ap.Account || m.Person != ap.Person {
			return refuse(codeNotInState, "%q is no longer a member of account %s", ap.Login, ap.Account)
		}
	}
	return d.verifyApprovals(r)
}

// executeHere claims and executes, within the current log entry, a request that affects only the replicated state.
func (x *step) executeHere(r *Request) {
	r.Fence = x.index
	x.move(r, Executing, "cluster", "CLAIM", "by the replicated state itself")
	if refusal := kinds[r.Kind].check(x.d, r); refusal != nil {
		x.move(r, Failed, "cluster", "FAIL", refusal.Message)
		return
	}
	x.move(r, Executed, "cluster", "EXECUTE", kinds[r.Kind].effect(x, r))
}

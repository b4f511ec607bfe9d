package state

// A revocation is a request that only takes a privilege away. Like the other ways to stop something, it needs one
// member of either account and no signature, and it works during a freeze. It is a request, so that a reader login
// can propose it.

// IsRevocation reports whether one member's approval is enough for the kind.
func (k Kind) IsRevocation() bool { return kinds[k].revocation }

// executeRevocation records a member's approval of a pending revocation, and executes it.
func (x *step) executeRevocation(r *Request, m *Member) {
	r.Approvals = []Approval{{Account: m.Account, Login: m.Login, Person: m.Person, Hash: r.Hash, At: x.d.Clock,
		Index: x.index}}
	x.move(r, Approved, m.Login, "APPROVE", r.ApprovalDetail(x.d.Cluster, 0))
	x.executeHere(r)
}

// approveRevocation ignores approvals after the first, because scripts approve every request twice.
func (x *step) approveRevocation(r *Request, m *Member, hash string) *Refusal {
	switch {
	case hash != r.Hash:
		return refuse(codeNotInState, "the hash given is not the hash of request %d", r.ID)
	case r.Phase == Pending:
		x.executeRevocation(r, m)
	case r.Phase != Executed:
		return notPending(r)
	}
	return nil
}

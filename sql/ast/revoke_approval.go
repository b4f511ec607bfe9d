package ast

// RevokeApproval is REVOKE APPROVAL OF REQUEST n, which withdraws the caller's approval.
type RevokeApproval struct{ ID uint64 }

func (RevokeApproval) statement() {}

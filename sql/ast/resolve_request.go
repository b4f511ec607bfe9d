package ast

// ResolveRequest is RESOLVE REQUEST n AS EXECUTED | FAILED. It is governed.
type ResolveRequest struct {
	ID       uint64
	Executed bool
}

func (ResolveRequest) statement() {}

package ast

// RejectRequest is REJECT REQUEST n [REASON '...'].
type RejectRequest struct {
	ID     uint64
	Reason string
}

func (RejectRequest) statement() {}

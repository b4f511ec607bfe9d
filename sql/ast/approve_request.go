package ast

// ApproveRequest is APPROVE REQUEST n [HASH '...'] [SIGNATURE '...']. The default hash is the one last shown to this
// session.
type ApproveRequest struct {
	ID        uint64
	Hash      string
	Signed    bool // set even if Signature is empty because signing failed
	Signature string
}

func (ApproveRequest) statement() {}

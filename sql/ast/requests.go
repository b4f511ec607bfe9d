package ast

// ShowRequest is SHOW REQUEST n [PLAN | SUMMARY]. It shows a request to the session, which may then approve it without
// naming its hash.
type ShowRequest struct {
	ID      uint64
	Plan    bool // one row per line of the plan
	Summary bool // one row per line of the summary
}

func (ShowRequest) statement() {}

// ApproveRequest is APPROVE REQUEST n [HASH '...'] [SIGNATURE '...']. The default hash is the one last shown to this
// session.
type ApproveRequest struct {
	ID        uint64
	Hash      string
	Signed    bool // set even if Signature is empty because signing failed
	Signature string
}

func (ApproveRequest) statement() {}

// RejectRequest is REJECT REQUEST n [REASON '...'].
type RejectRequest struct {
	ID     uint64
	Reason string
}

func (RejectRequest) statement() {}

// RevokeApproval is REVOKE APPROVAL OF REQUEST n, which withdraws the caller's approval.
type RevokeApproval struct{ ID uint64 }

func (RevokeApproval) statement() {}

// WithdrawRequest is WITHDRAW REQUEST n, by its proposer.
type WithdrawRequest struct{ ID uint64 }

func (WithdrawRequest) statement() {}

// ResolveRequest is RESOLVE REQUEST n AS EXECUTED | FAILED. It is governed.
type ResolveRequest struct {
	ID       uint64
	Executed bool
}

func (ResolveRequest) statement() {}

// Freeze is FREEZE [REASON '...'], with which either account suspends governance.
type Freeze struct{ Reason string }

func (Freeze) statement() {}

// Unfreeze is UNFREEZE [REASON '...']. It is governed.
type Unfreeze struct{ Reason string }

func (Unfreeze) statement() {}

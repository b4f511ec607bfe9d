package ast

// ShowRequest is SHOW REQUEST n [PLAN | SUMMARY]. It shows a request to the session, which may then approve it without
// naming its hash.
type ShowRequest struct {
	ID      uint64
	Plan    bool // one row per line of the plan
	Summary bool // one row per line of the summary
}

func (ShowRequest) statement() {}

package ast

// ResumePolicy is RESUME PREDICTIVE POLICY name. It is governed.
type ResumePolicy struct{ Name string }

func (ResumePolicy) statement() {}

package ast

// PausePolicy is PAUSE PREDICTIVE POLICY name [REASON '...']: either account stops a policy at once.
type PausePolicy struct{ Name, Reason string }

func (PausePolicy) statement() {}

package ast

// Freeze is FREEZE [REASON '...'], with which either account suspends governance.
type Freeze struct{ Reason string }

func (Freeze) statement() {}

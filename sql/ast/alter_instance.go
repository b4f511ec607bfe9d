package ast

// AlterInstance is ALTER PREDICTIVE INSTANCE [IF EXISTS] name {SET (...) | REFRESH [WITH (...)] | RESET}. It is governed.
type AlterInstance struct {
	Name           string
	IfExists       bool
	Refresh, Reset bool
	Params         Params
}

func (AlterInstance) statement() {}

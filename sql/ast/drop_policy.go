package ast

// DropPolicy is DROP PREDICTIVE POLICY [IF EXISTS] name. It is governed.
type DropPolicy struct {
	Name     string
	IfExists bool
}

func (DropPolicy) statement() {}

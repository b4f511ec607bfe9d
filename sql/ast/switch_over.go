package ast

// SwitchOver is SWITCH OVER TO name [WITH (...)]: a successor becomes the primary. It is governed.
type SwitchOver struct {
	Name   string
	Params Params
}

func (SwitchOver) statement() {}

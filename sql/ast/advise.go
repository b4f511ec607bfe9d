package ast

// Advise is ADVISE ON instance [WITH (...)]: it finds the indexes that the projected load needs.
type Advise struct {
	Name   string
	Params Params
}

func (Advise) statement() {}

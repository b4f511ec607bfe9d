package ast

// InitializeModel is INITIALIZE PREDICTIVE MODEL [FOR SOURCE s] [WITH (...)]. It is governed.
type InitializeModel struct {
	Source string // "" means the connection's source
	Params Params
}

func (InitializeModel) statement() {}

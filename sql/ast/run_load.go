package ast

// RunLoad is RUN LOAD ON instance FOR interval [WITH (...)]: the projected load runs on a predictive instance.
type RunLoad struct {
	Name     string
	Duration string // kept as text
	Params   Params
}

func (RunLoad) statement() {}

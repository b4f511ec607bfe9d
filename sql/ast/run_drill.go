package ast

// RunDrill is RUN DRILL ON instance [WITH (...)]: a predictive instance crashes, or is restored, under load.
type RunDrill struct {
	Name   string
	Params Params
}

func (RunDrill) statement() {}

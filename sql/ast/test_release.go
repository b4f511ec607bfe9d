package ast

// TestRelease is TEST RELEASE 'script' ON instance | AT HORIZON interval [WITH (...)]. On an existing instance it runs
// immediately. With a horizon it is governed, because it builds an instance. Exactly one of Name and Horizon is set.
type TestRelease struct {
	Script  string
	Name    string
	Horizon string // kept as text
	Params  Params
}

func (TestRelease) statement() {}

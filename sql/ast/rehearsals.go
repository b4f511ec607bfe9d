package ast

// RunLoad is RUN LOAD ON instance FOR interval [WITH (...)]: the projected load runs on a predictive instance.
type RunLoad struct {
	Name     string
	Duration string // kept as text
	Params   Params
}

func (RunLoad) statement() {}

// RunDrill is RUN DRILL ON instance [WITH (...)]: a predictive instance crashes, or is restored, under load.
type RunDrill struct {
	Name   string
	Params Params
}

func (RunDrill) statement() {}

// TestRelease is TEST RELEASE 'script' ON instance | AT HORIZON interval [WITH (...)]. On an existing instance it runs
// immediately. With a horizon it is governed, because it builds an instance. Exactly one of Name and Horizon is set.
// TEST UPGRADE TO version and TEST SETTINGS (...) have the same clauses, and set Upgrade or Settings instead of Script.
type TestRelease struct {
	Script   string
	Upgrade  int
	Settings Params
	Name     string
	Horizon  string // kept as text
	Params   Params
}

func (TestRelease) statement() {}

// Tag returns the statement's command tag.
func (t TestRelease) Tag() string {
	switch {
	case t.Upgrade != 0:
		return "TEST UPGRADE"
	case t.Settings != nil:
		return "TEST SETTINGS"
	}
	return "TEST RELEASE"
}

// Advise is ADVISE ON instance [WITH (...)]: it finds the indexes that the projected load needs.
type Advise struct {
	Name   string
	Params Params
}

func (Advise) statement() {}

// GrantTest is GRANT TEST ON PREDICTIVE INSTANCE name TO login, or REVOKE TEST ON PREDICTIVE INSTANCE name FROM login. It
// is governed.
type GrantTest struct {
	Instance, Login string
	Revoke          bool
}

func (GrantTest) statement() {}

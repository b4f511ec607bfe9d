package ast

// TestRelease is TEST RELEASE 'script' ON instance | AT HORIZON interval [WITH (...)]. On an existing instance it runs
// immediately. With a horizon it is governed, because it builds an instance. Exactly one of Name and Horizon is set.
// TEST UPGRADE TO version and TEST SETTINGS (...) have the same clauses, and set Upgrade or Settings instead of Script.
// TEST QUERIES sets none of them.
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
	case t.Script == "" && t.Name != "":
		return "TEST QUERIES"
	}
	return "TEST RELEASE"
}

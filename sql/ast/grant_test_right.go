package ast

// GrantTest is GRANT TEST ON PREDICTIVE INSTANCE name TO login, or REVOKE TEST ON PREDICTIVE INSTANCE name FROM login. It
// is governed.
type GrantTest struct {
	Instance, Login string
	Revoke          bool
}

func (GrantTest) statement() {}

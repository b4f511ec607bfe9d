package ast

// AlterAccount is ALTER ACCOUNT a ADD MEMBER login PERSON 'name' [ROLE role] | DROP MEMBER login | RESET PASSWORD OF
// login. It is governed.
type AlterAccount struct {
	Account string
	Add     bool
	Member  string
	Person  string // of ADD
	Role    string // of ADD; defaults to the login's name
	Reset   bool
}

func (AlterAccount) statement() {}

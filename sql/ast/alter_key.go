package ast

// AlterKey is ALTER ACCOUNT a ADD | DROP KEY '...' FOR login. It is governed.
type AlterKey struct {
	Account string
	Add     bool
	Key     string // the line of a .pub file; DROP also takes a fingerprint
	Member  string
}

func (AlterKey) statement() {}

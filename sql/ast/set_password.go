package ast

// SetPassword is ALTER ROLE | USER login PASSWORD 'SCRAM-SHA-256$...', as psql's \password sends it. Cleartext
// passwords are rejected.
type SetPassword struct {
	Login    string
	Verifier string
}

func (SetPassword) statement() {}

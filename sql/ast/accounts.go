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

// AlterKey is ALTER ACCOUNT a ADD | DROP KEY '...' FOR login. It is governed.
type AlterKey struct {
	Account string
	Add     bool
	Key     string // the line of a .pub file; DROP also takes a fingerprint
	Member  string
}

func (AlterKey) statement() {}

// SetPassword is ALTER ROLE | USER login PASSWORD 'SCRAM-SHA-256$...', as psql's \password sends it. Cleartext
// passwords are rejected.
type SetPassword struct {
	Login    string
	Verifier string
}

func (SetPassword) statement() {}

// AlterCluster is ALTER CLUSTER ADD | ALTER | DROP AGENT agent [ADDRESS 'host:port'], or RESET TIME. It is governed.
type AlterCluster struct {
	Change  ClusterChange
	Agent   string
	Address string
	More    []AgentAddress // the further agents of ADD AGENT, after commas
}

// AgentAddress is agent ADDRESS 'host:port'.
type AgentAddress struct{ Agent, Address string }

// ClusterChange is the action of an AlterCluster.
type ClusterChange int

// Actions of ALTER CLUSTER.
const (
	AddAgent ClusterChange = iota
	MoveAgent
	DropAgent
	ResetTime
)

func (AlterCluster) statement() {}

// RequireSignatures is ALTER CLUSTER REQUIRE [NO] SIGNATURES. It is governed.
type RequireSignatures struct{ Required bool }

func (RequireSignatures) statement() {}

package ast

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

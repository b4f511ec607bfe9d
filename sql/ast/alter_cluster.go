package ast

// AlterCluster is ALTER CLUSTER ADD | ALTER | DROP AGENT agent [ADDRESS 'host:port'], or RESET TIME. It is governed.
type AlterCluster struct {
	Change  ClusterChange
	Agent   string
	Address string
}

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

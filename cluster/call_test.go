package cluster

import (
	"testing"

	"foreshadow/sql/sqlerr"
)

func TestCallDistinguishesUnsupportedDownAndUnknown(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 3)
	leader := c.leader()
	rest := c.others(leader)
	c.crash(rest[1])
	for agent, want := range map[string]string{leader: sqlerr.FeatureNotSupported, rest[1]: sqlerr.ConnectionFailure,
		"stranger": sqlerr.UndefinedObject} {
		if err := c.nodes[rest[0]].Call(t.Context(), agent, "method", nil, nil); sqlerr.Code(err) != want {
			t.Errorf("agent %s: %v, want SQLSTATE %s", agent, err, want)
		}
	}
}

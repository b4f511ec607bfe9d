package cluster

import (
	"slices"
	"strings"
	"testing"

	"foreshadow/cluster/state"
)

func TestUpdateIsAbortedOnceAfterCrash(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 1)
	id := c.leader()
	request := createRequest("analyst", "gate", id)
	request.Args = map[string]string{state.ArgFollow: "true"}
	phase(t, c.nodes[id], decide(t, c.nodes[id], request).ID, state.Executed)
	for _, action := range []string{state.BeginUpdate, state.CommitUpdate, state.BeginUpdate} {
		if err := c.nodes[id].RecordUpdate(wait(t), action, "gate", "rebuild"); err != nil {
			t.Fatal(err)
		}
	}

	c.crash(id)
	c.start(id)
	for range 2 {
		c.nodes[id].AbortInterruptedUpdates(wait(t))
	}

	var got []string
	for _, entry := range c.nodes[id].Local.Audit() {
		if strings.HasSuffix(entry.Detail, ": rebuild") {
			got = append(got, entry.Action)
		}
	}
	if want := []string{state.BeginUpdate, state.CommitUpdate, state.BeginUpdate, state.AbortUpdate}; !slices.Equal(got, want) {
		t.Errorf("audited stages = %q, want %q", got, want)
	}
}

package cluster

import (
	"context"
	"time"

	"foreshadow/sql/sqlerr"

	"foreshadow/cluster/pace"
)

// noLeaderError returns the error for a command that reached no leader. It queries the other agents to find the cause.
func (l *link) noLeaderError() error {
	fail := func(hint, format string, args ...any) error {
		return sqlerr.New(sqlerr.CannotConnectNow, format+", so nothing can be decided here", args...).WithHint("%s", hint)
	}
	switch {
	case l.raft.Expired():
		return fail("Renew the certificate or its CA certificate. A restart is not needed.",
			"this agent's cluster certificate has expired")
	case l.raft.DiskFull():
		return fail("Free space in that agent's data-dir. Queries are not affected.", "the disk of this agent is full")
	}
	answers := l.askEach(context.Background(), l.deciders(), rpcRequest{Ask: askIndex}, time.Second)
	leader := answers[l.id].Leader
	led := leader != ""
	delete(answers, l.id)
	hint := "See foreshadow.cluster_members."
	for id, a := range answers {
		if a.Leader == "" {
			continue
		}
		leader = a.Leader
		hint = "Decide on another agent, such as \"" + id + "\", until the two reach one another again."
		if a.Stranger {
			return fail("To add it again, run ALTER CLUSTER ADD AGENT on another agent.",
				"this agent was taken out of the cluster")
		}
	}
	_, reached := answers[leader]
	switch {
	case leader != "" && !reached:
		return fail(hint, "this agent cannot reach agent %q, which leads", leader)
	case reached && !led:
		return fail("If its address has changed, run ALTER CLUSTER ALTER AGENT ... ADDRESS on another agent.",
			"the other agents do not reach this one at its registered address %q", answers[leader].Place)
	}
	return sqlerr.New(sqlerr.CannotConnectNow, "the agents have no leader at the moment, so nothing can be decided").
		WithHint("A majority of the voting agents must run and reach one another; see foreshadow.cluster_members. " +
			"If that majority is permanently lost, stop a surviving agent and run foreshadow recover on it.")
}

// logMissingLeader logs the cause, once, when this agent has had no leader for some time.
func (l *link) logMissingLeader(ctx context.Context) {
	logged, since := "", l.pace.uptime()
	for range pace.Ticks(ctx, time.Second) {
		if l.raft.Leader() != "" || l.raft.Joining() { // a joining agent logs its own status
			logged, since = "", l.pace.uptime()
		} else if l.pace.uptime()-since >= leaderTimeout {
			since = l.pace.uptime()
			if err := sqlerr.From(l.noLeaderError()); err.Message != logged && ctx.Err() == nil {
				logged = err.Message
				l.log.Warn("this agent has no leader", "problem", err.Message, "hint", err.Hint)
			}
		}
	}
}

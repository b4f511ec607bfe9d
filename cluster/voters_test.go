package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/cluster/pace/pacetest"
	"foreshadow/cluster/raftnode"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// addAgents is one proposal to add all the peers.
func addAgents(peers ...raftnode.Peer) state.Propose {
	var ids, addresses []string
	for _, p := range peers {
		ids, addresses = append(ids, p.ID), append(addresses, p.Addr)
	}
	return state.Propose{By: "alice", Kind: state.AddAgent, Args: map[string]string{
		state.ArgAgent: strings.Join(ids, state.ListSeparator), state.ArgAddress: strings.Join(addresses, state.ListSeparator),
	}}
}

// seats waits until all running agents see the same five running voters among so many members, and returns the voters
// and the running non-voters.
func (c *agents) seats(members int) (voters, others []string) {
	c.t.Helper()
	pacetest.Eventually(c.t, "the voters have settled", func() bool {
		voters, others = c.nodes[c.leader()].link.raft.Voters(), nil
		for id, n := range c.nodes {
			if r := n.link.raft; r.Joining() || len(r.Members()) != members || !slices.Equal(r.Voters(), voters) {
				return false
			} else if !slices.Contains(voters, id) {
				others = append(others, id)
			}
		}
		return len(voters) == raftnode.MaxVoters && len(others) == len(c.nodes)-len(voters)
	})
	return voters, others
}

// One request admits five agents to a cluster of three. A non-voter decides and executes like any agent, and the
// cluster outlives four of its first five voters.
func TestNonVotersReplaceLostVoters(t *testing.T) {
	t.Parallel()
	c := planned(t, 8)
	c.voterTimeout = 2 * time.Second
	all := c.peers
	c.peers = all[:3]
	for _, p := range c.peers {
		c.start(p.ID)
	}
	n := c.nodes["agent-1"]
	if _, err := n.Bootstrap(wait(t), genesis); err != nil {
		t.Fatal(err)
	}
	for _, bad := range []state.Propose{addAgents(all[3], all[3]), addAgents(all[3], all[1])} {
		_, err := n.Propose(wait(t), bad)
		wantCode(t, err, sqlerr.DuplicateObject)
	}
	_, err := n.Propose(wait(t), addAgents(all[3], raftnode.Peer{ID: "a*", Addr: "a:1"}))
	wantCode(t, err, sqlerr.InvalidName)
	decide(t, n, addAgents(all[3:]...))
	c.peers = all
	for _, p := range all[3:] {
		c.start(p.ID)
	}
	voters, others := c.seats(8)
	n = c.nodes[others[0]]
	pacetest.Eventually(t, "the members are listed as expected", func() bool {
		members, err := n.ClusterMembers(wait(t))
		return err == nil && !slices.ContainsFunc(members, func(m ClusterMember) bool {
			return !m.Reached || m.Standing != map[bool]string{true: Voting, false: Nonvoting}[m.Voter]
		})
	})
	phase(t, n, decide(t, n, createRequest("analyst", "before", "")).ID, state.Executed)
	before := n.Local.Audit()

	leader := c.leader()
	lost := append([]string{leader}, slices.DeleteFunc(voters, func(id string) bool { return id == leader })...)
	c.crash(lost[0])
	c.crash(lost[1])
	c.seats(8)
	c.crash(lost[2])
	c.seats(8)
	c.crash(lost[3]) // no non-voter is left to replace it
	phase(t, n, decide(t, n, createRequest("analyst", "after", "")).ID, state.Executed)

	c.dirs[lost[0]] = t.TempDir()
	for _, id := range lost[:4] {
		c.start(id)
	}
	c.seats(8)
	c.agree(before)
}

// Eight founders all vote at first, as in a cluster of an earlier release. A dropped voter is replaced at once.
// Non-voters do not make up for a lost majority of the voters, but the cluster can be recovered from one.
func TestSurplusVotersAreDemotedAndCanRecoverCluster(t *testing.T) { // not parallel: the founders need 56 handshakes within one timeout
	c := planned(t, 8)
	c.voterTimeout = 20 * time.Second
	for _, p := range c.peers {
		c.start(p.ID)
	}
	if _, err := c.nodes["agent-1"].Bootstrap(wait(t), genesis); err != nil {
		t.Fatal(err)
	}
	voters, others := c.seats(8)
	decide(t, c.nodes[others[0]], state.Propose{By: "alice", Kind: state.DropAgent,
		Args: map[string]string{state.ArgAgent: voters[0]}})
	c.crash(voters[0])
	voters, others = c.seats(7)

	n := c.nodes[others[0]]
	r := propose(t, n, createRequest("analyst", "open", ""))
	for _, id := range voters[:3] {
		c.crash(id)
	}
	for _, survivor := range c.nodes {
		pacetest.Eventually(t, "the survivor has no leader", func() bool { return survivor.Leader() == "" })
	}
	for id, survivor := range c.nodes {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		_, err := survivor.Show(ctx, r.ID)
		cancel()
		wantCode(t, err, sqlerr.CannotConnectNow)
		if hint := sqlerr.From(err).Hint; !strings.Contains(hint, "foreshadow recover") {
			t.Errorf("agent %s has the hint %q, want foreshadow recover", id, hint)
		}
	}
	c.stop[n.id]()
	if _, err := Recover(c.dirs[n.id], time.Now(), true); err != nil {
		t.Fatal(err)
	}
	c.start(n.id)
	phase(t, c.nodes[n.id], r.ID, state.Stale)
	pacetest.Eventually(t, "the recovered agent leads", func() bool { return c.nodes[n.id].Leader() == n.id })
}

func TestLaterAgentRequestsOverrideEarlierOnes(t *testing.T) {
	t.Parallel()
	n := startAgents(t, 1).nodes["agent-1"]
	a, b := raftnode.Peer{ID: "a", Addr: "a:1"}, raftnode.Peer{ID: "b", Addr: "b:2"}
	drop := func(id string) state.Propose {
		return state.Propose{By: "alice", Kind: state.DropAgent, Args: map[string]string{state.ArgAgent: id}}
	}
	s := readState(n.fsm, (*state.State).Copy)
	apply := func(c state.Command) uint64 {
		entry, err := state.Encode(state.Envelope{Stamp: s.Clock(), Command: c})
		if err != nil {
			t.Fatal(err)
		}
		res, err := s.Apply(s.Index()+1, entry)
		if err != nil || res.Outcome.Refusal != nil {
			t.Fatalf("Apply: error = %v, refusal = %v, want neither", err, res.Outcome.Refusal)
		}
		return res.Outcome.Request
	}

	for _, p := range []state.Propose{drop("a"), addAgents(a, b), drop("b")} {
		p.Nonce = randomID()
		r, _ := s.Request(apply(&p))
		apply(&state.Approve{By: "alice", ID: r.ID, Hash: r.Hash})
		apply(&state.Approve{By: "bob", ID: r.ID, Hash: r.Hash})
	}

	want := []state.Agent{{ID: "a", Address: "a:1", Request: 2}, {ID: "a,b", Dropped: true, Request: 2},
		{ID: "b", Dropped: true, Request: 3}}
	if got := s.Agents(); !slices.Equal(got, want) {
		t.Errorf("Agents = %+v, want %+v", got, want)
	}
}

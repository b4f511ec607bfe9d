package raftnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"foreshadow/cluster/pace"
)

// join makes this node a voter whenever it is a non-voter of a small group; the leader of a large group chooses the
// voters. A node with an empty log bootstraps the group if all other nodes are empty too. Otherwise it copies the log
// before it votes, because it may have lost its disk and with it the record of its earlier votes.
func (n *Node) join(ctx context.Context) {
	if !n.startedEmpty || !n.bootstrapIfNew(ctx) {
		n.net.acceptsRaft.Store(true)
		if n.store.noVoteUntil.Load() == everyTerm {
			n.catchUp(ctx)
		}
	}
	if n.opts.TLS == nil { // this node is the only voter
		n.electNow()
		return
	}
	settled := func(nodeStatus) bool {
		return slices.Contains(n.Voters(), n.opts.ID) || n.Large()
	}
	for range pace.Every(ctx, 250*time.Millisecond) {
		if ctx.Err() == nil && !settled(nodeStatus{}) {
			n.retryWithLeader(ctx, askVote, settled)
		}
	}
}

// bootstrapIfNew bootstraps a new group once all configured peers report that they have no history. It returns false if
// one of them has.
func (n *Node) bootstrapIfNew(ctx context.Context) bool {
	group := n.net.configuredPeers()
	alone := len(group) == 1 && n.opts.TLS != nil
	if alone && !pace.Sleep(ctx, 4*n.opts.Heartbeat) { // an existing cluster that added this agent calls it meanwhile
		return false
	}

	logged, ids := "", n.net.sample()
	backoff := pace.Backoff{First: n.opts.Heartbeat / 4, Max: n.opts.Heartbeat / 4 * time.Duration(max(1, len(group)/2))}
	for range backoff.Attempts(ctx) {
		replies, failed := n.survey(ctx, ids)
		if all := n.net.agents(); len(ids) < len(all) && !replies[ids[0]].hasHistory(group) {
			ids = all
			continue
		}
		if founders := foundedWith(replies, n.opts.ID, n.run); founders != nil {
			n.founders.Store(&founders) // the original list: a founder may have lost its disk since
			return n.bootstrap(ctx)
		}

		var waiting []string
		for _, id := range slices.Sorted(maps.Keys(replies)) {
			switch {
			case replies[id].hasHistory(group):
				n.opts.Log.Info("this agent has no history and joins the others", "history", id)
				return false
			case !replies[id].isNewGroup(group):
				waiting = append(waiting, id+" (its settings name "+strings.Join(replies[id].Group, ", ")+")")
			}
		}

		for _, id := range slices.Sorted(maps.Keys(failed)) {
			waiting = append(waiting, fmt.Sprintf("%s (%v)", id, failed[id]))
		}
		if id := n.net.unnamed.Load(); alone && id != nil {
			waiting = append(waiting, *id+" (this agent is a member of its cluster: list that cluster's agents in cluster.peers)")
		}
		if len(waiting) == 0 && ctx.Err() == nil {
			founders := map[string]string{n.opts.ID: n.run}
			for id, s := range replies {
				founders[id] = s.Run
			}
			n.founders.Store(&founders)
			return n.bootstrap(ctx)
		}
		if now := strings.Join(waiting, "; "); now != logged && ctx.Err() == nil {
			logged = now
			n.opts.Log.Info("a new cluster begins when all its agents have met", "missing", now)
		}
	}
	return false
}

// sample returns the agents to ask about the group: all of them or, if they are many, a random one.
func (n *network) sample() []string {
	ids := n.agents()
	if len(ids) <= MaxVoters {
		return ids
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return id == n.id })
	return []string{ids[rand.N(len(ids))]}
}

// foundedWith returns the founders if another node has already bootstrapped the group with the process run of node id.
// That node has then never voted or lost data, so it may vote without catching up, even if the leader fails in the first
// seconds.
func foundedWith(replies map[string]nodeStatus, id, run string) map[string]string {
	for _, s := range replies {
		if s.Founders[id] == run {
			return s.Founders
		}
	}
	return nil
}

// bootstrap writes the initial configuration, which is identical on all nodes, waiting for disk space if necessary. A
// server's Raft address is its ID; the network layer resolves IDs, so that addresses can change without Raft. It
// returns false if ctx has ended.
func (n *Node) bootstrap(ctx context.Context) bool {
	var c raft.Configuration
	for _, p := range n.opts.Peers {
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(p.ID),
			Address: raft.ServerAddress(p.ID)})
	}
	n.store.truncated.Store(true)
	err := n.voteAfter(ctx, 0)
	if err == nil {
		err = await(ctx, n.raft.BootstrapCluster(c))
	}
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		n.opts.Fatal(fmt.Errorf("write the first raft configuration: %w", err))
	}
	n.net.acceptsRaft.Store(true)
	return true
}

// voteAfter allows voting in terms after term, waiting for disk space to record that.
func (n *Node) voteAfter(ctx context.Context, term uint64) error {
	err := n.store.abstain(term)
	for errors.Is(err, ErrFull) && pace.Sleep(ctx, spaceRetryDelay) {
		err = n.store.abstain(term)
	}
	return err
}

// catchUp waits until this node has applied all committed entries, and then allows voting in later terms only. It first
// waits out any election in which the node may have voted before it lost its disk.
func (n *Node) catchUp(ctx context.Context) {
	if !pace.Sleep(ctx, 2*n.opts.Heartbeat) {
		return
	}
	commit := n.retryWithLeader(ctx, askCommit, func(s nodeStatus) bool { return s.Commit > 0 }).Commit
	for n.raft.AppliedIndex() < commit || commit == 0 {
		if !pace.Sleep(ctx, 20*time.Millisecond) {
			return
		}
	}
	if n.voteAfter(ctx, n.raft.CurrentTerm()) == nil {
		n.opts.Log.Info("this agent has caught up with the others", "index", commit)
	}
}

// retryWithLeader repeats an RPC to the current leader until enough accepts the reply or ctx ends.
func (n *Node) retryWithLeader(ctx context.Context, ask string, enough func(nodeStatus) bool) nodeStatus {
	logged := ""
	backoff := pace.Backoff{First: n.opts.Heartbeat / 8, Max: 5 * time.Second}
	for range backoff.Attempts(ctx) {
		leader, ids := n.Leader(), n.net.sample()
		if leader != "" && leader != n.opts.ID {
			ids = nil
		}
		replies, failed := n.survey(ctx, ids)
		for _, s := range replies {
			if s.Leader != "" && s.Leader != n.opts.ID {
				leader = s.Leader
			}
		}

		problem := "no other agent is the leader; if they are permanently lost, use foreshadow recover"
		if leader != "" && leader != n.opts.ID {
			s, err := n.net.askGroup(ctx, leader, ask)
			switch {
			case err != nil:
				problem = err.Error()
			case enough(s):
				return s
			case !s.Known:
				problem = "the cluster does not have this agent: ALTER CLUSTER ADD AGENT adds it"
			default:
				problem = "" // just wait
			}
		}

		for _, err := range failed {
			if errors.Is(err, ErrOtherHistory) {
				problem = err.Error() + ": move this agent's cluster directory away so that it copies the other history"
			}
		}
		if problem != "" && problem != logged && ctx.Err() == nil {
			logged = problem
			n.opts.Log.Warn("this agent waits to take part in decisions", "problem", problem)
		}
	}
	return nodeStatus{}
}

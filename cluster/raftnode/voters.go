package raftnode

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"foreshadow/cluster/pace"
)

// MaxVoters is the number of voters in a large group. In a group of up to this size, every member votes.
const MaxVoters = 5

// Large reports whether the group has more members than may vote.
func (n *Node) Large() bool { return len(n.net.servers()) > MaxVoters }

// Voters returns the IDs of the voters, in the order of the Raft configuration.
func (n *Node) Voters() (ids []string) {
	for _, s := range n.net.servers() {
		if s.Suffrage == raft.Voter {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}

// maintainVoters keeps MaxVoters voters while this node leads a large group, until ctx ends.
func (n *Node) maintainVoters(ctx context.Context) {
	seen := map[string]time.Time{} // when each voter was last healthy, or first checked by this leader
	next := time.Now()
	for range pace.Ticks(ctx, n.opts.Heartbeat) {
		voters := n.Voters()
		if !n.IsLeader() || !n.Large() {
			clear(seen)
		} else if len(voters) != MaxVoters || time.Now().After(next) {
			next = time.Now().Add(n.opts.VoterTimeout / 30)
			n.checkVoters(ctx, voters, seen)
		}
	}
}

// checkVoters demotes surplus voters and one that is gone, and fills the free seats.
func (n *Node) checkVoters(ctx context.Context, voters []string, seen map[string]time.Time) {
	healthy, gone := append(n.healthy(ctx, voters), n.opts.ID), []string(nil)
	for _, id := range voters {
		if seen[id].IsZero() || slices.Contains(healthy, id) {
			seen[id] = time.Now()
		} else if time.Since(seen[id]) >= n.opts.VoterTimeout {
			gone = append(gone, id)
		}
	}

	var spares []string
	if len(voters)-len(gone) < MaxVoters {
		others := slices.DeleteFunc(slices.Sorted(maps.Keys(n.Followers())), func(id string) bool {
			return slices.Contains(voters, id)
		})
		for few := range slices.Chunk(others, MaxVoters) {
			if spares = n.healthy(ctx, few); len(spares) > 0 {
				break
			}
		}
	}

	for _, id := range planVoters(voters, healthy, gone, spares) {
		delete(seen, id)
		if err := n.setVoter(ctx, id, !slices.Contains(voters, id)); err != nil {
			n.opts.Log.Info("could not change the voters; will retry", "agent", id, "error", err)
			return
		}
	}
}

// healthy returns those of the other nodes that answer, have the committed entries and are able to vote.
func (n *Node) healthy(ctx context.Context, ids []string) []string {
	commit := n.raft.CommitIndex()
	for _, id := range ids {
		n.Expedite(id)
	}
	replies, _ := n.survey(ctx, ids)
	maps.DeleteFunc(replies, func(_ string, s nodeStatus) bool { return s.Joining || s.Last < commit })
	return slices.Sorted(maps.Keys(replies))
}

// planVoters returns the voters to demote, followed by the spare to promote. healthy lists the healthy voters, and ends
// with the leader. They must be a majority after every step, even if the spare fails at once; only the second voter
// cannot meet that condition.
func planVoters(voters, healthy, gone, spares []string) (changes []string) {
	if len(healthy) <= len(voters)/2 {
		return nil
	}
	if surplus := len(voters) - MaxVoters; surplus > 0 {
		unhealthy := slices.DeleteFunc(slices.Clone(voters), func(id string) bool { return slices.Contains(healthy, id) })
		return append(unhealthy, healthy...)[:surplus]
	}
	if len(spares) == 0 {
		return nil
	}
	changes = gone[:min(1, len(gone))]
	if left := len(voters) - len(changes); left < MaxVoters && (left == 1 || len(healthy) > (left+1)/2) {
		changes = append(slices.Clip(changes), spares[0])
	}
	return changes
}

// setVoter promotes or demotes a member.
func (n *Node) setVoter(ctx context.Context, id string, votes bool) error {
	n.changing.Lock()
	defer n.changing.Unlock()
	servers := n.net.servers()
	i := slices.IndexFunc(servers, func(s raft.Server) bool { return string(s.ID) == id })
	if i < 0 { // AddVoter would add it again
		return errors.New("the agent is not in the cluster")
	}
	n.opts.Log.Info("changing whether an agent votes", "agent", id, "votes", votes)
	if votes {
		return awaitChange(ctx, n.raft.AddVoter(servers[i].ID, servers[i].Address, 0, enqueueTimeout))
	}
	return awaitChange(ctx, n.raft.DemoteVoter(servers[i].ID, 0, enqueueTimeout))
}

package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"foreshadow/cluster/state"
)

// Cluster is the replicated state, which records the groups and their owners. See cluster.Node for the methods.
type Cluster interface {
	Bootstrapped(ctx context.Context) (bool, error) // a barrier; it fails unless the leader counts this agent
	Dropped() bool
	ClusterID() string
	RecordsGroups() bool
	GroupOf(agent string) string
	Ownership(group string) Claim
	JoinGroup(ctx context.Context, group string) error
	RecordOwner(ctx context.Context, c Claim) error
	Exclusions(group string) *state.Exclusions
	RecordExclusions(ctx context.Context, e state.Exclusions) error
}

// standing is an agent's view of its group.
type standing struct {
	claim   Claim
	choice  string // the owner, or the agent that should become it
	waiting string // why there is no owner
}

// register records this agent's group, and an owner that was elected before the state could record it.
func (m *Member) register(ctx context.Context) error {
	cluster, claim := m.o.Cluster(), m.Report().Claim
	if cluster.ClusterID() == "" || cluster.Dropped() {
		return nil
	}
	if cluster.GroupOf(m.id) != claim.Group {
		if err := cluster.JoinGroup(ctx, claim.Group); err != nil {
			return err
		}
	}
	if claim.Owner != "" && claim.Epoch > cluster.Ownership(claim.Group).Epoch {
		return cluster.RecordOwner(ctx, claim)
	}
	return nil
}

// resolveOwner determines the owner, and takes over if this agent should.
func (m *Member) resolveOwner(ctx context.Context) standing {
	cluster, own := m.o.Cluster(), m.Report()
	s := m.assess()
	becomesOwner := s.choice == m.id && m.observer
	if !becomesOwner && !cluster.Dropped() {
		return s
	}

	// The local replica may lack an agent or the owner, or not show that this agent was added again.
	if _, err := cluster.Bootstrapped(ctx); err != nil && cluster.Dropped() {
		own.Claim.Owner = ""
		return standing{own.Claim, "", "this agent was dropped from the cluster"}
	} else if err != nil {
		return standing{own.Claim, own.Choice, "the agents have no leader"}
	}
	if s = m.assess(); s.choice != m.id || s.claim.Owner == m.id {
		return s
	}

	next := Claim{Group: s.claim.Group, Owner: m.id, Epoch: s.claim.Epoch + 1, Storage: cmp.Or(s.claim.Storage, m.id),
		Previous: s.claim.Owner}
	if err := m.takeOver(ctx, next); err != nil {
		s.waiting = err.Error()
		return s
	}
	return standing{claim: next, choice: m.id}
}

// takeOver wins the ownership in the Raft log. Until the first members are registered, the log refuses that, and every
// agent of the group must choose this one. All rank the candidates alike, so outdated reports cannot produce two
// winners.
func (m *Member) takeOver(ctx context.Context, next Claim) error {
	if cluster := m.o.Cluster(); cluster.RecordsGroups() {
		if next.Previous != "" && cluster.Ownership(next.Group).Epoch == 0 { // its decisions would not be transferred
			return errors.New("the previous owner has not been recorded yet")
		}
		return cluster.RecordOwner(ctx, next)
	}

	for _, p := range m.o.Peers() {
		if p.Claim.Group == next.Group && p.Choice != m.id {
			return fmt.Errorf("agent %s has not voted for agent %s, and must be running or be dropped", p.ID, m.id)
		}
	}
	return nil
}

// latestClaim prefers the recorded claim to a stored or reported one of the same epoch.
func (m *Member) latestClaim(own Report, peers []Peer) Claim {
	c := own.Claim
	for _, p := range peers {
		if p.Claim.Group == c.Group && cmp.Or(cmp.Compare(p.Claim.Epoch, c.Epoch), cmp.Compare(p.Claim.Owner, c.Owner)) > 0 {
			c = p.Claim
		}
	}
	if recorded := m.o.Cluster().Ownership(c.Group); recorded.Epoch >= max(c.Epoch, 1) {
		c = recorded
	}

	if c.Epoch == own.Claim.Epoch && c.Owner == own.Claim.Owner {
		return own.Claim
	}
	if c.Owner == m.id && !own.History && own.Claim.Epoch == 0 { // this agent has lost its data directory
		c.Previous = m.id
	}
	return c
}

// assess returns the owner, which remains until it leaves the cluster or the group, or else the best candidate,
// which is one with a history if possible.
func (m *Member) assess() standing {
	cluster, own, peers := m.o.Cluster(), m.Report(), m.o.Peers()
	c := m.latestClaim(own, peers)
	recorded := cluster.Ownership(c.Group).Epoch > 0
	isOwner := func(p Peer) bool {
		if recorded {
			return p.ID == c.Owner && cluster.GroupOf(p.ID) == c.Group
		}
		return p.ID == c.Owner && !p.left(c.Group)
	}
	if c.Owner == m.id || slices.ContainsFunc(peers, isOwner) {
		return standing{claim: c, choice: c.Owner}
	}

	candidates := []Peer{{ID: m.id, Report: own}}
	for _, p := range peers {
		switch {
		case recorded && p.ID == c.Owner && !p.left(c.Group), !recorded && !p.Known: // it may have the history or the slot
			return standing{c, "", fmt.Sprintf("agent %s has not reported, and must be running or be dropped", p.ID)}
		case p.Claim.Group != c.Group && p.mayShareSlot(own, m.o.Databases()):
			return standing{c, "", fmt.Sprintf("agent %s may use the same replication slot, but is not in the group", p.ID)}
		case p.Claim.Group == c.Group && (p.Reporting || !recorded):
			candidates = append(candidates, p)
		}
	}
	slices.SortFunc(candidates, func(a, b Peer) int { return cmp.Compare(a.ID, b.ID) })
	choice := candidates[max(0, slices.IndexFunc(candidates, func(p Peer) bool { return p.History }))].ID
	return standing{c, choice, fmt.Sprintf("agent %s is about to take over", choice)}
}

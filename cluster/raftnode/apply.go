package raftnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// ErrNotLeader means that nothing was done because this node is not the leader.
var ErrNotLeader = errors.New("this agent does not lead the cluster")

// ErrUnknown means that the entry may or may not be committed. Retry with the same operation ID.
var ErrUnknown = errors.New("the outcome is not known")

// Apply commits an entry on the leader and returns the FSM's result and the entry's index. Errors match ErrNotLeader,
// ErrFull or ErrUnknown.
func (n *Node) Apply(ctx context.Context, entry []byte) (any, uint64, error) {
	f := n.raft.Apply(entry, 2*time.Second)
	if err := await(ctx, f); err != nil {
		return nil, 0, classify(err)
	}
	if err, ok := f.Response().(error); ok {
		return nil, 0, fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	return f.Response(), f.Index(), nil
}

// ReadIndex returns an index that covers everything committed before the call. It commits a barrier, which also proves
// that this node is still the leader. A linearizable read waits until its replica has applied that index.
func (n *Node) ReadIndex(ctx context.Context) (uint64, error) {
	if err := await(ctx, n.raft.Barrier(2*time.Second)); err != nil {
		return 0, classify(err)
	}
	return n.fsm.fsm.Index(), nil
}

// AnnounceCommit makes the followers learn the commit index now. Raft sends it with the next entry, or after 50 to
// 100 ms without one, so AnnounceCommit appends an empty entry. It does not wait for that entry.
func (n *Node) AnnounceCommit() { n.raft.Barrier(enqueueTimeout) }

// awaitChange waits for a configuration change even if ctx ends, because Raft never resolves a future that is queued
// when it shuts down.
func awaitChange(ctx context.Context, f raft.Future) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), enqueueTimeout)
	defer cancel()
	return classify(await(ctx, f))
}

// await waits for a future or until ctx ends.
func await(ctx context.Context, f raft.Future) error {
	ch := make(chan error, 1)
	go func() { ch <- f.Error() }()
	select {
	case err := <-ch:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func classify(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrFull):
		return ErrFull
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress),
		errors.Is(err, raft.ErrEnqueueTimeout):
		return ErrNotLeader
	}
	return fmt.Errorf("%w: %w", ErrUnknown, err)
}

// DiskFull reports whether the last write failed because the disk was full.
func (n *Node) DiskFull() bool { return n.store.full.Load() }

// WaitApplied waits until this node has applied everything up to an index.
func (n *Node) WaitApplied(ctx context.Context, index uint64) error { return n.fsm.wait(ctx, index) }

// Call sends a request to another agent's Handler. ErrUnknown means that the agent may have received the request.
func (n *Node) Call(ctx context.Context, id string, request []byte) ([]byte, error) {
	return n.net.call(ctx, id, streamCall, request)
}

// IsLeader reports whether this node considers itself the leader.
func (n *Node) IsLeader() bool { return n.raft.State() == raft.Leader }

// Leader returns the ID of the known leader, or "".
func (n *Node) Leader() string {
	_, id := n.raft.LeaderWithID()
	return string(id)
}

// Status returns whether this node is the leader, the term, and the time since the last contact with the leader.
func (n *Node) Status() (leading bool, term uint64, silence time.Duration) {
	leading, term = n.IsLeader(), n.raft.CurrentTerm()
	if last := n.raft.LastContact(); !leading && !last.IsZero() {
		silence = time.Since(last)
	}
	return leading, term, silence
}

// LeaderChange returns a channel that is closed at the next change or loss of the leader.
func (n *Node) LeaderChange() <-chan struct{} { return n.leads.changed() }

// WhileLeader returns a context that is canceled when a different node becomes the leader. It ends calls to a leader that has
// disappeared without closing its connections.
func (n *Node) WhileLeader(ctx context.Context, leader string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for {
			change := n.LeaderChange()
			if now := n.Leader(); now != "" && now != leader {
				cancel()
			}
			select {
			case <-change:
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, cancel
}

// Snapshot writes a snapshot now. Raft also writes them automatically.
func (n *Node) Snapshot() error {
	if err := n.raft.Snapshot().Error(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return fmt.Errorf("write a snapshot: %w", err)
	}
	return nil
}

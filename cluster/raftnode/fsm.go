package raftnode

import (
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// FSM is the replicated state machine. Calls to Apply, Snapshot and Restore are serialized; Index may be called
// concurrently.
type FSM interface {
	// Apply applies one committed entry. An error is fatal to the node.
	Apply(index uint64, entry []byte) (any, error)
	// Snapshot must capture the state quickly, because it blocks Apply. The returned function encodes the state and
	// runs concurrently with Apply.
	Snapshot() (func() ([]byte, error), error)
	Restore(snapshot []byte) error
	// Index is the index of the last entry applied, also after Restore.
	Index() uint64
	// History identifies the cluster history, or is "" before there is one. Nodes with different histories refuse to
	// connect.
	History() string
}

// fsmAdapter adapts an FSM to raft.FSM. After an error it refuses further entries and snapshots.
type fsmAdapter struct {
	fsm     FSM
	fatal   func(error)
	halted  error
	learn   func(history string) // called when the history ID changes
	history string
	applied notifier // signaled when the applied index advances

	rejected error // why the FSM has rejected a snapshot
}

func (a *fsmAdapter) notifyApplied() {
	if h := a.fsm.History(); h != a.history {
		a.history = h
		a.learn(h)
	}
	a.applied.broadcast()
}

// Apply applies one entry. An error ends the process.
func (a *fsmAdapter) Apply(l *raft.Log) any {
	if a.halted != nil {
		return a.halted
	}
	res, err := a.fsm.Apply(l.Index, l.Data)
	if err != nil {
		a.halted = err
		a.fatal(err)
		return err
	}
	a.notifyApplied()
	return res
}

func (a *fsmAdapter) Snapshot() (raft.FSMSnapshot, error) {
	if a.halted != nil {
		return nil, a.halted
	}
	bytes, err := a.fsm.Snapshot()
	return snapshot(bytes), err
}

// Restore accepts no snapshot once the FSM has rejected one. Raft would otherwise start from an older snapshot, and so hide that a
// later release has written the directory. It skips a damaged file by its checksum, without calling Restore.
func (a *fsmAdapter) Restore(r io.ReadCloser) error {
	defer func() { _ = r.Close() }()
	if a.rejected != nil {
		return a.rejected
	}
	b, err := io.ReadAll(r)
	if err != nil {
		return fmt.Errorf("read a snapshot: %w", err)
	}
	if a.rejected = a.fsm.Restore(b); a.rejected != nil {
		return a.rejected
	}
	a.notifyApplied()
	return nil
}

// notifier broadcasts a change to all waiting goroutines.
type notifier struct {
	mu   sync.Mutex
	next chan struct{} // closed by the next broadcast; nil without waiters
}

// changed returns a channel that the next broadcast closes. Call it before checking the condition.
func (b *notifier) changed() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

func (b *notifier) broadcast() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}

// wait blocks until index has been applied.
func (a *fsmAdapter) wait(ctx context.Context, index uint64) error {
	for {
		moved := a.applied.changed()
		if a.fsm.Index() >= index {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// snapshot implements raft.FSMSnapshot.
type snapshot func() ([]byte, error)

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	b, err := s()
	if err == nil {
		_, err = sink.Write(b)
	}
	if err != nil {
		_ = sink.Cancel()
		return fmt.Errorf("write a snapshot: %w", err)
	}
	return sink.Close()
}

func (s snapshot) Release() {}

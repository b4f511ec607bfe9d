package cluster

import (
	"context"
	"log/slog"
	"sync"

	"foreshadow/cluster/archive"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
)

// replica wraps the state machine in a lock and implements raftnode.FSM.
type replica struct {
	mu       sync.RWMutex // guards s and watchers
	s        *state.State
	pages    *archive.Store // archived decisions
	log      *slog.Logger
	watchers map[chan state.Event]bool // true: an event was dropped
	changed  chan struct{}             // signaled when requests change
}

func newReplica(pages *archive.Store, log *slog.Logger) *replica {
	return &replica{s: state.New(), pages: pages, log: log, watchers: map[chan state.Event]bool{},
		changed: make(chan struct{}, 1)}
}

// Apply applies one log entry and notifies the watchers.
func (r *replica) Apply(index uint64, entry []byte) (any, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	res, err := r.s.Apply(index, entry)
	if err != nil {
		return nil, err
	}
	if res.Page != nil {
		if err := r.pages.Put(res.Page); err != nil { // it stays in memory until the next snapshot
			r.log.Warn("could not write an archive page; will retry", "error", err)
		}
	}
	for _, id := range res.Changed {
		if req, refusal := r.s.Request(id); refusal == nil {
			r.notifyWatchers(req)
		}
	}
	r.signalChange()
	return res, nil
}

func (r *replica) signalChange() { pace.Wake(r.changed) }

// notifyWatchers sends an event to every watcher whose buffer is not full.
func (r *replica) notifyWatchers(req state.Request) {
	for ch, missed := range r.watchers {
		select {
		case ch <- state.Event{Request: req, Missed: missed}:
			r.watchers[ch] = false
		default:
			r.watchers[ch] = true
		}
	}
}

// Snapshot copies the state. The returned function syncs the archive before it encodes the copy, because Raft may then
// discard the log entries that the pages were built from.
func (r *replica) Snapshot() (func() ([]byte, error), error) {
	s := readState(r, (*state.State).Copy)
	return func() ([]byte, error) {
		if err := r.pages.Sync(); err != nil {
			return nil, err
		}
		return s.Snapshot()
	}, nil
}

// Restore verifies a snapshot's audit chain and hashes, and replaces the state with it.
func (r *replica) Restore(b []byte) error {
	s, err := state.Restore(b)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.s = s
	for ch := range r.watchers {
		r.watchers[ch] = true
	}
	r.signalChange()
	return nil
}

// Index is the index of the last entry applied.
func (r *replica) Index() uint64 { return readState(r, (*state.State).Index) }

// History returns the ID of the history that the state belongs to.
func (r *replica) History() string { return readState(r, (*state.State).History) }

// read calls f under the read lock; f must not retain the state.
func (r *replica) read(f func(*state.State)) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	f(r.s)
}

// readState is like replica.read, but returns the result of f.
func readState[T any](r *replica, f func(*state.State) T) T {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return f(r.s)
}

// watch registers a watcher until ctx ends, when its channel is closed.
func (r *replica) watch(ctx context.Context) <-chan state.Event {
	ch := make(chan state.Event, 128)
	r.mu.Lock()
	r.watchers[ch] = false
	r.mu.Unlock()
	context.AfterFunc(ctx, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.watchers, ch)
		close(ch)
	})
	return ch
}

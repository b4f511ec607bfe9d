package raftnode

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// delayPerMember limits the leader to about 1,000 messages per second for all non-voters together.
const delayPerMember = 2 * time.Millisecond

// Progress is the leader's knowledge of a follower that answers.
type Progress struct {
	Since  time.Time // start of uninterrupted contact; a restart of the follower interrupts it
	Commit uint64    // the last commit index that the follower has accepted
	last   time.Time
	term   uint64
}

// transport records the progress of the followers, and delays the messages to the non-voters of a large group. Raft
// would send each of them every entry at once, and twenty empty messages per second. A delay is safe, because Raft
// tolerates a slow network, and it makes Raft send entries in batches.
type transport struct {
	*raft.NetworkTransport
	node *Node

	mu        sync.Mutex
	progress  map[string]Progress
	urgent    map[string]time.Time // until when messages to a follower are not delayed
	expedited notifier             // signaled when urgent changes

	heartbeats sync.RWMutex // is shared while a heartbeat is handled
	isStopped  bool
}

// SetHeartbeatHandler lets stopHeartbeats wait for the handler. It runs in the transport's goroutines, for which Raft's
// shutdown does not wait, and it panics if it cannot store a new term.
func (t *transport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		t.heartbeats.RLock()
		defer t.heartbeats.RUnlock()
		if !t.isStopped {
			handle(rpc)
		}
	})
}

// stopHeartbeats must precede the closing of the log.
func (t *transport) stopHeartbeats() {
	t.heartbeats.Lock()
	defer t.heartbeats.Unlock()
	t.isStopped = true
}

// AppendEntries implements raft.Transport.
func (t *transport) AppendEntries(
	id raft.ServerID, target raft.ServerAddress, q *raft.AppendEntriesRequest, reply *raft.AppendEntriesResponse,
) error {
	if servers := t.node.net.servers(); len(servers) > MaxVoters &&
		slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id && s.Suffrage == raft.Nonvoter }) {
		t.delay(string(id), q, len(servers))
	}
	err := t.NetworkTransport.AppendEntries(id, target, q, reply)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		delete(t.progress, string(id))
		return err
	}
	p := t.progress[string(id)]
	if p.term != q.Term {
		p = Progress{Since: time.Now(), term: q.Term}
	}
	p.last = time.Now()
	if reply.Success {
		p.Commit = max(p.Commit, min(q.LeaderCommitIndex, q.PrevLogEntry+uint64(len(q.Entries))))
	}
	t.progress[string(id)] = p
	return nil
}

// delay holds back a message to a non-voter.
func (t *transport) delay(id string, q *raft.AppendEntriesRequest, members int) {
	heartbeat, store := t.node.opts.Heartbeat, t.node.store
	wait := func(limit time.Duration, signal <-chan struct{}) (signaled bool) {
		select {
		case <-signal:
			return true
		case <-time.After(limit):
		case <-store.closed:
		}
		return false
	}

	appended := store.appended.changed()
	last, _ := store.LastIndex()
	p, _ := t.state(id)
	switch isHeartbeat := len(q.Entries) == 0 && q.LeaderCommitIndex == 0; {
	case len(q.Entries) == raft.DefaultConfig().MaxAppendEntries: // the follower is catching up
		return
	case isHeartbeat && p.term != q.Term: // the follower is down, or this leader is new
		wait(heartbeat+rand.N(heartbeat), nil)
		return
	case isHeartbeat: // without them, the follower would forget the leader
		wait(heartbeat/3, nil)
		return
	case p.Commit >= last: // the message only detects a follower that has restarted
		wait(4*heartbeat, appended)
	}

	for until := time.Now().Add(rand.N(min(time.Duration(members)*delayPerMember, heartbeat/2))); ; {
		expedited := t.expedited.changed()
		if _, urgent := t.state(id); urgent || !wait(time.Until(until), expedited) {
			return
		}
	}
}

func (t *transport) state(id string) (p Progress, urgent bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.progress[id], time.Now().Before(t.urgent[id])
}

// Expedite suspends the delay of messages to a follower, because it is waiting for entries.
func (n *Node) Expedite(id string) {
	n.trans.mu.Lock()
	defer n.trans.mu.Unlock()
	if time.Now().After(n.trans.urgent[id]) {
		n.trans.expedited.broadcast()
	}
	n.trans.urgent[id] = time.Now().Add(n.opts.Heartbeat)
}

// Followers returns the followers that have answered this leader recently.
func (n *Node) Followers() map[string]Progress {
	n.trans.mu.Lock()
	defer n.trans.mu.Unlock()
	recent := maps.Clone(n.trans.progress)
	maps.DeleteFunc(recent, func(_ string, p Progress) bool { return time.Since(p.last) > 2*n.opts.Heartbeat })
	return recent
}

// Package cluster is the governance layer. Requests are approved by two accounts, replicated with Raft, audited, and
// executed once by their target agent.
//
// The SQL engine proposes and approves through a Node, pgwire reads password verifiers from it, and an Executor does
// the approved work. This package enforces no rules itself: package state checks them when it applies the log, which
// package raftnode replicates.
package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"foreshadow/cluster/archive"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/raftnode"
	"foreshadow/cluster/state"
)

// Executor executes approved requests for this agent. Execute is called after a committed claim, whose fencing token is
// in the request, and again with the same token after a restart. It must be idempotent per request hash.
//
// On success the receipt is stored. An error means that the work was fully undone, and fails the request. ErrUndecided
// means that the outcome is not yet known, and causes a retry. The result is ignored if the agent is stopping.
type Executor interface {
	Execute(ctx context.Context, r state.Request) (receipt string, err error)
}

// Options configures a Node.
type Options struct {
	ID     string // permanent agent ID
	Listen string // listen address; "" means this agent's address in Peers
	// Peers lists all agents, including this one. It is empty for a single agent, which needs no port or certificates.
	Peers     []raftnode.Peer
	TLS       *raftnode.TLS // required with peers
	Dir       string        // holds the Raft log and snapshots
	Executor  Executor      // if nil, this agent executes no requests
	Log       *slog.Logger
	Clock     func() time.Time // default time.Now
	Heartbeat time.Duration    // 0 means raftnode's default
	Fatal     func(error)      // ends the process; nil logs and exits
	// Summary returns what Fleet shows about this agent on all agents. If it is nil, the agent does not report.
	Summary func() json.RawMessage
	// Owner returns the agent that holds the decisions about this agent's sources. If it is nil, this agent does.
	Owner   func() (string, error)
	Service Service                // answers other agents' calls; may be nil
	Streams raftnode.StreamHandler // serves other agents' OpenStream; may be nil

	version      int                  // advertised state machine version; for tests
	voterTimeout time.Duration        // for tests
	uptime       func() time.Duration // for tests
}

// Node is one agent's interface to the cluster. It submits commands and reads the local replica.
type Node struct {
	Local Views // reads without contacting the leader

	id      string
	fsm     *replica
	opts    Options
	link    *link
	current atomic.Bool // all entries committed before the start are applied
}

// New opens the local replica and starts taking part in Raft. Run starts the background work.
func New(o Options) (*Node, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Owner == nil {
		o.Owner = func() (string, error) { return o.ID, nil }
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}

	if o.uptime == nil {
		start := time.Now()
		o.uptime = func() time.Duration { return time.Since(start) }
	}
	o.version = cmp.Or(o.version, state.Version)
	if len(o.Peers) == 0 {
		o.Peers = []raftnode.Peer{{ID: o.ID}}
	}
	pages, err := archive.Open(filepath.Join(o.Dir, "archive"))
	if err != nil {
		return nil, err
	}

	fsm := newReplica(pages, o.Log)
	l := &link{id: o.ID, peers: o.Peers, clock: o.Clock, log: o.Log, fsm: fsm, opened: make(chan struct{}),
		version: o.version, calls: o.Service, pace: clockExtrapolator{uptime: o.uptime},
		fleet: &fleetCache{own: fleetCursor{Run: randomID()}, entries: map[string]fleetEntry{}}}
	l.raft, err = raftnode.New(raftnode.Options{
		ID: o.ID, Listen: o.Listen, Peers: o.Peers, Dir: o.Dir, TLS: o.TLS, FSM: fsm, Handler: l.serveRPC,
		Log: o.Log, Heartbeat: o.Heartbeat, VoterTimeout: o.voterTimeout, Fatal: o.Fatal, Streams: o.Streams,
	})
	if err != nil {
		return nil, fmt.Errorf("open the cluster: %w", err)
	}
	close(l.opened)
	return &Node{Local: Views{id: o.ID, fsm: fsm}, id: o.ID, fsm: fsm, opts: o, link: l}, nil
}

// Run expires and archives requests while this agent is the leader, and executes this agent's requests. When ctx ends,
// it waits for the executor to return.
func (n *Node) Run(ctx context.Context) error {
	var work sync.WaitGroup
	work.Go(func() { n.link.commitTicks(ctx) })
	work.Go(func() { (&archiver{link: n.link, pages: n.fsm.pages}).run(ctx) })
	work.Go(func() { n.link.maintainMembership(ctx) })
	work.Go(func() { n.link.logMissingLeader(ctx) })
	if n.opts.Summary != nil {
		work.Go(func() {
			for range pace.Every(ctx, reportInterval) {
				n.link.exchange(ctx, n.opts.Summary())
			}
		})
	}
	if n.opts.Executor != nil {
		(&worker{node: n, next: map[uint64]time.Time{}}).run(ctx)
	}
	work.Wait()
	return nil
}

// Close transfers leadership and shuts the node down. Call it after Run has returned.
func (n *Node) Close() error {
	if err := n.link.raft.Close(); err != nil {
		return fmt.Errorf("close the cluster: %w", err)
	}
	return nil
}

// randomID returns 128 random bits in hex.
func randomID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

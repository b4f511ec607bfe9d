// Package raftnode runs one member of the Raft group: hashicorp/raft with a bbolt log, TLS 1.3 streams, and RPCs
// between agents. It is the only package that imports hashicorp/raft, and it does not interpret log entries. A log
// write that fails or hangs ends the process.
package raftnode

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"foreshadow/cluster/durable"
)

// Peer is one agent of the group. Addr is host:port, and is resolved at each dial.
type Peer struct {
	ID   string
	Addr string
}

// Options configures a Node.
type Options struct {
	ID     string
	Listen string // listen address; "" means this node's address in Peers
	// Peers lists the whole group, including this node. It is empty for a single node, which needs no address or TLS.
	Peers         []Peer
	Dir           string // log, votes and snapshots
	TLS           *TLS   // required when there are other peers
	FSM           FSM
	Handler       Handler       // serves other agents' Call; may be nil
	Streams       StreamHandler // may be nil
	Log           *slog.Logger
	Heartbeat     time.Duration // election timeout; default 750 ms, or 5 s without TLS
	VoterTimeout  time.Duration // after which a large group replaces a failed voter; default 5 minutes
	SnapshotEvery uint64        // entries between snapshots; default 1024
	Fatal         func(error)   // ends the process and should not return; nil logs and exits
}

// Node is a running member of the group.
type Node struct {
	opts         Options
	raft         *raft.Raft
	store        *guardedStore
	fsm          *fsmAdapter
	net          *network
	trans        *transport
	startedEmpty bool     // the log was empty at startup
	leads        notifier // signaled when the leader changes
	run          string   // random ID of this process

	founders atomic.Pointer[map[string]string] // process ID by node, if this process co-founded the group
	changing sync.Mutex                        // held during a change of the Raft configuration
	stop     context.CancelFunc
	work     sync.WaitGroup // runs join and maintainVoters
	close    sync.Once
	done     error
}

// name matches agent IDs and cluster names, which appear in certificates and file names.
var name = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

func checkName(what, s string) error {
	if !name.MatchString(s) {
		return fmt.Errorf("%s %q may contain only letters, digits, dots, dashes and underscores", what, s)
	}
	return nil
}

// New opens the node's storage, starts listening and joins the group.
func New(o Options) (*Node, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	n := &Node{opts: o, stop: stop, run: rand.Text()}
	if err := n.open(); err != nil {
		_ = n.Close()
		return nil, err
	}
	n.work.Go(func() { n.join(ctx) })
	n.work.Go(func() { n.maintainVoters(ctx) })
	return n, nil
}

// check fills in defaults and validates the options.
func (o *Options) check() error {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Fatal == nil {
		o.Fatal = func(err error) {
			o.Log.Error("exiting: the replicated state can no longer be trusted", "error", err)
			os.Exit(70)
		}
	}

	if o.Heartbeat == 0 {
		o.Heartbeat = 750 * time.Millisecond
		if o.TLS == nil { // no other node can ever join, so timers would only cost CPU time; see electNow
			o.Heartbeat = 5 * time.Second
		}
	}
	o.VoterTimeout = cmp.Or(o.VoterTimeout, 5*time.Minute)
	o.SnapshotEvery = cmp.Or(o.SnapshotEvery, 1024)
	if len(o.Peers) == 0 {
		o.Peers = []Peer{{ID: o.ID}}
	}

	seen := map[string]bool{}
	for _, p := range o.Peers {
		if !name.MatchString(p.ID) || seen[p.ID] {
			return fmt.Errorf("agent id %q is given twice or contains characters other than letters, digits, dots, dashes and underscores", p.ID)
		}
		if p.Addr == "" && len(o.Peers) > 1 {
			return fmt.Errorf("agent %q has no address", p.ID)
		}
		seen[p.ID] = true
	}

	switch {
	case !seen[o.ID]:
		return fmt.Errorf("agent %q is not among the peers", o.ID)
	case len(o.Peers) > 1 && o.TLS == nil:
		return errors.New("agents of one cluster talk over TLS only: certificate, key and CA are missing")
	}
	return nil
}

// open does the work of New. Close cleans up after a partial failure.
func (n *Node) open() error {
	o := n.opts
	if err := claimDir(o.Dir, o.ID); err != nil {
		return err
	}

	store, err := openStore(filepath.Join(o.Dir, "raft.db"), o.Fatal)
	if err != nil {
		return err
	}
	n.store = store
	logger := libraryLog(o.Log)
	snaps, err := raft.NewFileSnapshotStoreWithLogger(o.Dir, 3, logger)
	if err != nil {
		return fmt.Errorf("open the snapshots in %q: %w", o.Dir, err)
	}

	if n.net, err = listen(o); err != nil {
		return err
	}
	n.trans = &transport{node: n, progress: map[string]Progress{}, urgent: map[string]time.Time{}}
	n.trans.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: n.net, MaxPool: 2, Timeout: 10 * time.Second, Logger: logger,
		MaxRPCsInFlight: 1, // pipelining deadlocks after a follower's disk stalls
	})
	has, err := raft.HasExistingState(store, store, snaps)
	if err != nil {
		return fmt.Errorf("read the raft log: %w", err)
	}

	if has {
		has, err = store.bootstrapped()
	}
	n.startedEmpty = !has
	if err == nil && n.startedEmpty {
		err = store.abstain(everyTerm)
	}
	if err != nil {
		return fmt.Errorf("prepare the raft log: %w", err)
	}
	if h, err := store.Get(keyHistory); err == nil {
		n.net.history.Store(new(string(h)))
	}

	n.fsm = &fsmAdapter{fsm: o.FSM, fatal: o.Fatal, learn: n.storeHistory}
	if n.raft, err = raft.NewRaft(o.raftConfig(logger), n.fsm, store, store, snaps, n.trans); err != nil {
		return fmt.Errorf("start raft: %w", cmp.Or(n.fsm.rejected, err))
	}
	n.raft.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if _, ok := o.Data.(raft.LeaderObservation); ok {
			n.leads.broadcast()
		}
		return false
	}))

	n.net.group.Store(n.raft)
	n.net.handlers[streamGroup] = n.answerGroup
	if err := n.checkGroup(); err != nil {
		return err
	}
	n.net.acceptsRaft.Store(!n.startedEmpty)
	if n.net.ln != nil {
		n.net.wg.Go(n.net.serve)
	}
	return nil
}

// checkGroup rejects settings that omit so many members that this node could not reach a majority.
func (n *Node) checkGroup() error {
	var lost, unnamed []string
	voters, reached := 0, 0
	for _, m := range n.Members() {
		if _, named := n.net.peers[m.ID]; !named {
			unnamed = append(unnamed, m.ID)
		}
		there := m.Self || m.Addr != "" && n.opts.TLS != nil
		if !there {
			lost = append(lost, m.ID)
		}
		if m.Voter {
			voters++
			if there {
				reached++
			}
		}
	}

	if len(lost) > 0 && reached <= voters/2 {
		return fmt.Errorf("the cluster has agents that the settings of this one do not name: %s. Name them in cluster.peers, "+
			"with certificates. To take them out, use ALTER CLUSTER DROP AGENT while a majority runs, or foreshadow recover "+
			"if the majority is permanently lost", strings.Join(lost, ", "))
	}
	if len(unnamed) > 0 {
		n.opts.Log.Warn("cluster.peers does not name all agents of the cluster: this one cannot reach them, or will not find "+
			"them should it lose its disk", "missing", strings.Join(unnamed, ", "))
	}
	return nil
}

// storeHistory stores the history ID of the local log.
func (n *Node) storeHistory(history string) {
	if n.store.Set(keyHistory, []byte(history)) == nil { // otherwise the process ends
		n.net.history.Store(&history)
	}
}

// raftConfig overrides Raft's defaults. Pre-vote is on by default.
//
// Each follower detects a lost leader after a random one to three heartbeat timeouts, and all remaining followers must
// have done so before an election succeeds. An isolated leader steps down after one timeout. A shorter lease would only
// cause needless elections on busy machines, since the leader cannot commit without a majority.
func (o *Options) raftConfig(logger hclog.Logger) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(o.ID)
	c.Logger = logger
	c.NoLegacyTelemetry = true
	c.SnapshotThreshold = o.SnapshotEvery
	c.TrailingLogs = 4 * o.SnapshotEvery
	c.SnapshotInterval = 30 * time.Second
	c.ShutdownOnRemove = false // a dropped agent still serves reads
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = o.Heartbeat, o.Heartbeat, o.Heartbeat
	return c
}

// electNow makes a node without a leader start an election immediately, which Raft does when its heartbeat timeout is
// reduced. If that fails, the election starts after the timeout.
func (n *Node) electNow() {
	c := n.raft.ReloadableConfig()
	longer := c
	longer.HeartbeatTimeout, longer.ElectionTimeout = 2*c.HeartbeatTimeout, 2*c.ElectionTimeout
	_, _ = n.raft.ReloadConfig(longer), n.raft.ReloadConfig(c)
}

// claimDir creates the directory and records the agent's ID in it. It rejects another agent's directory.
func claimDir(dir, id string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create the cluster directory: %w", err)
	}
	if err := os.Chmod(dir, 0o700); err != nil { // log and snapshots hold password verifiers
		return fmt.Errorf("protect the cluster directory: %w", err)
	}
	owner, err := ownerOf(dir)
	if errors.Is(err, os.ErrNotExist) {
		owner, err = id, durable.WriteFile(filepath.Join(dir, idFile), []byte(id+"\n"), 0o600)
	}
	switch {
	case err != nil:
		return fmt.Errorf("record the agent's id: %w", err)
	case owner != id:
		return fmt.Errorf("the cluster directory %q belongs to agent %q, not %q", dir, owner, id)
	}
	return nil
}

const idFile = "agent-id"

// ownerOf returns the ID of the agent that owns dir. An empty file, left by a power failure, counts as missing.
func ownerOf(dir string) (id string, err error) {
	b, err := os.ReadFile(filepath.Join(dir, idFile))
	if id = strings.TrimSpace(string(b)); err == nil && id == "" {
		err = os.ErrNotExist
	}
	return id, err
}

// Close transfers leadership, waiting at most 3 seconds, and stops the node. It may be called more than once.
func (n *Node) Close() error {
	n.close.Do(func() { n.done = n.shutdown(true) })
	return n.done
}

// Abandon stops the node without transferring leadership, to simulate a crash in tests.
func (n *Node) Abandon() {
	n.close.Do(func() { n.done = n.shutdown(false) })
}

// shutdown stops the components in dependency order.
func (n *Node) shutdown(handover bool) error {
	n.stop()
	if n.store != nil {
		close(n.store.closed)
	}
	n.work.Wait()
	var errs []error
	if n.raft != nil {
		if handover && len(n.Members()) > 1 && n.raft.State() == raft.Leader {
			ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
			_ = await(ctx, n.raft.LeadershipTransfer()) // stop even if there is no successor
			cancel()
		}
		errs = append(errs, n.raft.Shutdown().Error())
		n.trans.stopHeartbeats()
	} else if n.trans != nil {
		errs = append(errs, n.trans.Close())
	}

	if n.net != nil {
		n.net.stop()
	}
	if n.store != nil {
		errs = append(errs, n.store.Close())
	}
	return errors.Join(errs...)
}

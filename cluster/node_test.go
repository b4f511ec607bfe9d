package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/cluster/raftnode"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// genesis are the accounts and logins of every test cluster.
var genesis = state.Bootstrap{
	Accounts: [2]string{"data_owner", "platform_owner"},
	Members: []state.Member{
		{Login: "alice", Person: "alice", Account: "data_owner"}, {Login: "amy", Person: "amy", Account: "data_owner"},
		{Login: "bob", Person: "bob", Account: "platform_owner"}, {Login: "analyst", Person: "analyst"},
	},
}

// fakeExecutor counts executions by request hash, and has a configurable result.
type fakeExecutor struct {
	mu    sync.Mutex
	runs  map[string]int
	hold  chan struct{} // nil: no waiting
	err   error
	begun chan state.Request
}

// newExecutor makes an executor that succeeds at once.
func newExecutor() *fakeExecutor {
	return &fakeExecutor{runs: map[string]int{}, begun: make(chan state.Request, 16)}
}

// Execute counts the call and returns the configured result.
func (e *fakeExecutor) Execute(ctx context.Context, r state.Request) (string, error) {
	e.mu.Lock()
	e.runs[r.Hash]++
	err := e.err
	e.mu.Unlock()
	select {
	case e.begun <- r:
	default: // the test is not waiting
	}
	if e.hold != nil {
		select {
		case <-e.hold:
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
	return "built " + r.Target.Name, err
}

// count gives how often a hash was executed.
func (e *fakeExecutor) count(hash string) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.runs[hash]
}

// agents is a cluster of real nodes in this process.
type agents struct {
	t     *testing.T
	peers []raftnode.Peer
	tls   map[string]*raftnode.TLS
	dirs  map[string]string
	nodes map[string]*Node
	exec  map[string]*fakeExecutor
	stop  map[string]func()
	clock atomic.Int64 // added to the time that has passed

	voterTimeout time.Duration

	mu      sync.Mutex
	ahead   map[string]time.Duration // by which the clock of one agent is wrong
	version map[string]int           // of an agent's state machine, where it is an earlier one
}

// shift sets one agent's clock wrong, or right.
func (c *agents) shift(id string, by time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ahead[id] = by
}

// now is the time by an agent's clock.
func (c *agents) now(id string) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Now().Add(time.Duration(c.clock.Load()) + c.ahead[id])
}

// freePeers reserves loopback ports.
func freePeers(t testing.TB, n int) []raftnode.Peer {
	t.Helper()
	var peers []raftnode.Peer
	for i := range n {
		peers = append(peers, raftnode.Peer{ID: fmt.Sprintf("agent-%d", i+1), Addr: fmt.Sprintf("localhost:%d", pgtest.FreePort(t))})
	}
	return peers
}

// issue makes certificates for peers.
func issue(t testing.TB, dir string, peers []raftnode.Peer) map[string]*raftnode.TLS {
	t.Helper()
	ca, err := raftnode.NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]*raftnode.TLS{}
	for _, p := range peers {
		if out[p.ID], err = ca.Issue(filepath.Join(dir, p.ID), p.ID, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

// startAgents starts a cluster and sets it up.
func startAgents(t *testing.T, n int) *agents {
	t.Helper()
	c := &agents{
		t: t, nodes: map[string]*Node{}, exec: map[string]*fakeExecutor{}, stop: map[string]func(){}, dirs: map[string]string{},
		ahead: map[string]time.Duration{},
	}
	if n > 1 {
		c.peers = freePeers(t, n)
		c.tls = issue(t, t.TempDir(), c.peers)
	} else {
		c.peers = []raftnode.Peer{{ID: "agent-1"}}
	}

	for _, p := range c.peers {
		c.dirs[p.ID] = t.TempDir()
		c.exec[p.ID] = newExecutor()
		c.start(p.ID)
	}
	t.Cleanup(func() {
		for _, stop := range c.stop {
			stop()
		}
	})

	if _, err := c.nodes["agent-1"].Bootstrap(wait(t), genesis); err != nil {
		t.Fatal(err)
	}
	for _, node := range c.nodes { // one that came late copies the others' log first, and could not replace a leader
		pacetest.Eventually(t, "the agent has joined", func() bool { return !node.link.raft.Joining() })
	}
	return c
}

var begun = time.Now()

// start opens one agent on its directory.
func (c *agents) start(id string) {
	c.t.Helper()
	n, err := New(Options{
		ID: id, Peers: c.peers, TLS: c.tls[id], Dir: c.dirs[id], Executor: c.exec[id], Log: testLog(c.t),
		Clock:     func() time.Time { return c.now(id) },
		uptime:    func() time.Duration { return time.Since(begun) + time.Duration(c.clock.Load()) },
		Heartbeat: 400 * time.Millisecond, version: c.version[id], voterTimeout: c.voterTimeout,
		Fatal: func(err error) { c.t.Errorf("agent %s: %v", id, err) },
	})
	if err != nil {
		c.t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = n.Run(ctx)
	}()

	c.nodes[id] = n
	c.stop[id] = sync.OnceFunc(func() {
		cancel()
		<-done
		if err := n.Close(); err != nil {
			c.t.Errorf("close %s: %v", id, err)
		}
	})
}

// leader waits for a leader that all running agents know.
func (c *agents) leader() string {
	c.t.Helper()
	var id string
	pacetest.Eventually(c.t, "the agents agree on a leader", func() bool {
		id = ""
		for _, n := range c.nodes {
			l := n.Leader()
			if l == "" || c.nodes[l] == nil || (id != "" && l != id) {
				return false
			}
			id = l
		}
		return true
	})
	return id
}

// testLog shows the log of a test that fails when FORESHADOW_TEST_LOG is set.
func testLog(t *testing.T) *slog.Logger {
	if os.Getenv("FORESHADOW_TEST_LOG") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// wait is a context for one step of a test.
func wait(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// createRequest is a proposal to create an instance at an agent.
func createRequest(by, name, agent string) state.Propose {
	return state.Propose{
		By: by, Kind: state.CreateInstance, Target: state.Target{Agent: agent, SystemID: "7", Source: "shop", Name: name},
		Statement: "CREATE PREDICTIVE INSTANCE " + name, Args: map[string]string{"horizon": "90 days"}, Plan: `{"rows":10}`,
	}
}

// propose opens a request or ends the test.
func propose(t *testing.T, n *Node, p state.Propose) state.Request {
	t.Helper()
	r, err := n.Propose(wait(t), p)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// approve approves what Show gives, or ends the test.
func approve(t *testing.T, n *Node, login string, id uint64) state.Request {
	t.Helper()
	r, err := n.Show(wait(t), id)
	if err != nil {
		t.Fatal(err)
	}
	if r, err = n.Approve(wait(t), login, id, r.Hash); err != nil {
		t.Fatal(err)
	}
	return r
}

// phase waits until an agent sees a request in a phase.
func phase(t *testing.T, n *Node, id uint64, want state.Phase) state.Request {
	t.Helper()
	var r state.Request
	pacetest.Eventually(t, "the request reaches the expected phase", func() bool {
		r, _ = n.Local.Request(id)
		if r.Phase.Final() && r.Phase != want {
			t.Fatalf("request %d is %s (%s), want %s", id, r.Phase, r.Message, want)
		}
		return r.Phase == want
	})
	return r
}

// wantCode checks an error's SQLSTATE.
func wantCode(t *testing.T, err error, code string) {
	t.Helper()
	if sqlerr.Code(err) != code {
		t.Fatalf("error %v, want SQLSTATE %s", err, code)
	}
}

func TestSingleAgentExecutesOnceAcrossRestart(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 1)
	n := c.nodes["agent-1"]
	r := propose(t, n, createRequest("analyst", "next_quarter", ""))
	if r.Phase != state.Pending || n.Local.Missing(r.ID) != "data_owner, platform_owner" || r.Plan != `{"rows":10}` {
		t.Fatalf("after the proposal: %+v, want PENDING with its plan and both accounts missing", r)
	}

	approve(t, n, "alice", r.ID)
	_, err := n.Approve(wait(t), "alice", r.ID, r.Hash)
	wantCode(t, err, sqlerr.InsufficientPrivilege)
	_, err = n.Approve(wait(t), "amy", r.ID, r.Hash)
	wantCode(t, err, sqlerr.InsufficientPrivilege)
	_, err = n.Approve(wait(t), "analyst", r.ID, r.Hash)
	wantCode(t, err, sqlerr.InsufficientPrivilege)
	_, err = n.Approve(wait(t), "bob", r.ID, strings.Repeat("0", len(r.Hash)))
	wantCode(t, err, sqlerr.ObjectNotInState)
	approve(t, n, "bob", r.ID)
	done := phase(t, n, r.ID, state.Executed)
	if got := c.exec["agent-1"].count(r.Hash); got != 1 || done.Message != "built next_quarter" || done.Fence == 0 {
		t.Fatalf("executed %d times, %+v, want once, with a message and a fence", got, done)
	}

	before := n.Local.Audit()
	c.stop["agent-1"]()
	c.start("agent-1")
	n = c.nodes["agent-1"]
	if created, err := n.Bootstrap(wait(t), genesis); created || err != nil {
		t.Fatalf("second bootstrap: %v %v, want false and no error", created, err)
	}

	report, err := n.VerifyAudit(wait(t))
	if err != nil || !report.OK || report.Entries != uint64(len(before)) || report.Head != before[len(before)-1].Hash {
		t.Fatalf("VerifyAudit after the restart = %+v, %v, want the earlier %d entries", report, err, len(before))
	}
	if got := c.exec["agent-1"].count(r.Hash); got != 1 {
		t.Fatalf("executed %d times after the restart, want 1", got)
	}
}

func TestExecutorErrorFailsRequestUnlessUndecided(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 1)
	n, exec := c.nodes["agent-1"], c.exec["agent-1"]
	exec.err = errors.New("the disk is too small")
	r := propose(t, n, createRequest("analyst", "big", ""))
	approve(t, n, "alice", r.ID)
	approve(t, n, "bob", r.ID)
	if got := phase(t, n, r.ID, state.Failed); got.Message != "the disk is too small" {
		t.Fatalf("message = %q, want the executor's error", got.Message)
	}
	exec.mu.Lock()
	exec.err = fmt.Errorf("ask the server: %w", ErrUndecided)
	exec.mu.Unlock()
	r = propose(t, n, createRequest("analyst", "odd", ""))
	approve(t, n, "alice", r.ID)
	approve(t, n, "bob", r.ID)
	pacetest.Eventually(t, "the executor has started", func() bool { return exec.count(r.Hash) >= 1 })
	exec.mu.Lock()
	exec.err = nil
	exec.mu.Unlock()
	phase(t, n, r.ID, state.Executed)
}

func TestUndecidedRequestCanBeResolvedWhileItsAgentRuns(t *testing.T) {
	t.Parallel()
	c := startAgents(t, 1)
	n, exec := c.nodes["agent-1"], c.exec["agent-1"]
	exec.err = ErrUndecided
	r := propose(t, n, createRequest("analyst", "odd", ""))
	approve(t, n, "alice", r.ID)
	approve(t, n, "bob", r.ID)
	pacetest.Eventually(t, "the executor has started", func() bool { return exec.count(r.Hash) >= 1 })
	c.clock.Store(int64(2 * state.LeaseTTL.Duration()))
	phase(t, n, r.ID, state.Indeterminate)

	resolution := propose(t, n, state.Propose{By: "alice", Kind: state.ResolveRequest, Statement: "RESOLVE REQUEST",
		Args: map[string]string{state.ArgRequest: fmt.Sprint(r.ID), state.ArgOutcome: "failed"}})
	approve(t, n, "alice", resolution.ID)
	approve(t, n, "bob", resolution.ID)
	phase(t, n, r.ID, state.Failed)
}

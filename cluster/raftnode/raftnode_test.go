package raftnode

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
)

// TestMain makes sure that closed nodes leave no goroutine behind.
func TestMain(m *testing.M) {
	// Raft never resolves a future that is queued when it shuts down, and the wait for it cannot be canceled.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("foreshadow/cluster/raftnode.await.func1"))
}

// listFSM keeps its entries as lines.
type listFSM struct {
	mu    sync.Mutex
	lines []string
	index uint64
}

// Apply appends an entry; "poison" is one it cannot understand.
func (f *listFSM) Apply(index uint64, entry []byte) (any, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if string(entry) == "poison" {
		return nil, errors.New("poisoned")
	}
	line, retried := strings.CutPrefix(string(entry), retryPrefix)
	if !retried || !slices.Contains(f.lines, line) {
		f.lines = append(f.lines, line)
	}
	f.index = index
	return len(f.lines), nil
}

// Snapshot gives the index and the lines.
func (f *listFSM) Snapshot() (func() ([]byte, error), error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	b := fmt.Appendf(nil, "%d\n%s", f.index, strings.Join(f.lines, "\n"))
	return func() ([]byte, error) { return b, nil }, nil
}

// Restore reads them back.
func (f *listFSM) Restore(b []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	parts := strings.Split(string(b), "\n")
	_, err := fmt.Sscan(parts[0], &f.index)
	f.lines = parts[1:]
	return err
}

// Index is the last entry's index.
func (f *listFSM) Index() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.index
}

// History is not named.
func (f *listFSM) History() string { return "" }

// text joins the lines.
func (f *listFSM) text() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.lines, " ")
}

// group is three nodes in this process.
type group struct {
	t     *testing.T
	ca    *CA
	peers []Peer
	tls   map[string]*TLS
	dirs  map[string]string
	nodes map[string]*Node
	fsms  map[string]*listFSM
	fatal func(error)
}

// newGroup makes addresses, certificates and directories.
func newGroup(t *testing.T) *group {
	t.Helper()
	g := &group{
		t: t, tls: map[string]*TLS{}, dirs: map[string]string{}, nodes: map[string]*Node{}, fsms: map[string]*listFSM{},
		fatal: func(err error) { t.Errorf("fatal: %v", err) },
	}

	ca, err := NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	g.ca = ca
	dir := t.TempDir()
	for _, id := range []string{"a", "b", "c"} {
		g.peers = append(g.peers, Peer{ID: id, Addr: freeAddr(t)})
		g.dirs[id] = filepath.Join(dir, id)
		if g.tls[id], err = ca.Issue(filepath.Join(dir, "tls-"+id), id, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		for _, n := range g.nodes {
			if err := n.Close(); err != nil {
				t.Error(err)
			}
		}
	})
	return g
}

// freeAddr is a loopback address nobody listens on, under a name.
func freeAddr(t *testing.T) string {
	t.Helper()
	return fmt.Sprintf("localhost:%d", pgtest.FreePort(t))
}

// start opens nodes.
func (g *group) start(ids ...string) {
	g.t.Helper()
	for _, id := range ids {
		f := &listFSM{}
		n, err := New(Options{
			ID: id, Peers: g.peers, Dir: g.dirs[id], TLS: g.tls[id], FSM: f, SnapshotEvery: 8, Fatal: g.fatal,
			Heartbeat: 300 * time.Millisecond, Handler: func(_ context.Context, from string, b []byte) []byte {
				return []byte(id + " heard " + string(b) + " from " + from)
			},
		})
		if err != nil {
			g.t.Fatal(err)
		}
		g.nodes[id], g.fsms[id] = n, f
	}
}

// retryPrefix marks an entry that listFSM skips if an earlier attempt was committed despite its error.
const retryPrefix = "retry:"

// apply commits an entry exactly once, on the current leader.
func (g *group) apply(entry string) {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	attempt := entry
	pacetest.Eventually(g.t, "the entry is committed", func() bool {
		for _, n := range g.nodes {
			if n.IsLeader() {
				_, _, err := n.Apply(ctx, []byte(attempt))
				attempt = retryPrefix + entry
				return err == nil
			}
		}
		return false
	})
}

// A node that was down catches up from a snapshot.
func TestGroupReplicatesAcrossRestartsAndAddressChanges(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.start("a", "b", "c")
	g.apply("e0")
	var away string
	for id, n := range g.nodes {
		if !n.IsLeader() {
			away = id
		}
	}

	if err := g.nodes[away].Close(); err != nil {
		t.Fatal(err)
	}
	delete(g.nodes, away)
	for i := range 60 {
		g.apply(fmt.Sprintf("e%d", i+1))
	}

	for _, n := range g.nodes {
		if err := n.Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	g.start(away)
	want := g.fsms[away]
	pacetest.Eventually(t, "all entries are applied", func() bool { return strings.HasSuffix(want.text(), "e60") })
	if got := len(strings.Fields(want.text())); got != 61 {
		t.Fatalf("applied %d entries, want 61", got)
	}

	for id, n := range g.nodes {
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		delete(g.nodes, id)
	}

	for i := range g.peers {
		g.peers[i].Addr = freeAddr(t)
	}
	g.start("a", "b", "c")
	g.apply("moved")
	for _, f := range g.fsms {
		pacetest.Eventually(t, "the entry after the move is applied", func() bool {
			return strings.HasSuffix(f.text(), "e60 moved")
		})
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	answer, err := g.nodes["a"].Call(ctx, "b", []byte("hello"))
	if err != nil || string(answer) != "b heard hello from a" {
		t.Fatalf("Call = %q, %v, want b's reply to a", answer, err)
	}
	checkStrangers(t, g)
}

// checkStrangers tries to reach a node without being an agent of the cluster, and as the wrong one.
func checkStrangers(t *testing.T, g *group) {
	t.Helper()
	other, err := NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	forged, err := other.Issue(t.TempDir(), "a", time.Now())
	if err != nil {
		t.Fatal(err)
	}

	forged.CAFile = g.tls["a"].CAFile // it trusts the real agents; they must not trust it
	swapped := *g.tls["c"]
	for what, n := range map[string]*network{
		"another CA's certificate":  {peers: map[string]string{"b": g.peers[1].Addr}, tls: forged},
		"the address of another":    {peers: map[string]string{"b": g.peers[2].Addr}, tls: &swapped},
		"an agent that is not peer": {peers: map[string]string{"b": g.peers[1].Addr}, tls: stranger(t, g)},
	} {
		n.ctx, n.cancel = context.WithCancel(context.Background())
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		if b, err := n.call(ctx, "b", streamCall, []byte("hello")); err == nil {
			t.Errorf("%s was answered: %q, want a refusal", what, b)
		}
		cancel()
		n.stop()
	}

	c, err := tls.Dial("tcp", g.peers[1].Addr, &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12}) //nolint:gosec // it must be refused
	if err == nil {
		t.Error("TLS 1.2 was accepted")
		_ = c.Close()
	}
}

// stranger is a certificate that the cluster's own CA signed, for an id that is no peer.
func stranger(t *testing.T, g *group) *TLS {
	t.Helper()
	out, err := g.ca.Issue(t.TempDir(), "z", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestAnotherAgentsCertificateOrDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	if err := os.MkdirAll(g.dirs["b"], 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(g.dirs["b"], "agent-id"), []byte("c\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	damaged := t.TempDir()
	if err := os.WriteFile(filepath.Join(damaged, "agent-id"), nil, 0o600); err != nil { // as a power cut can leave it
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(damaged, "raft.db"), []byte(strings.Repeat("not a database ", 4000)), 0o600); err != nil {
		t.Fatal(err)
	}

	onlySnapshot := t.TempDir()
	snaps, err := raft.NewFileSnapshotStore(onlySnapshot, 1, t.Output())
	if err != nil {
		t.Fatal(err)
	}
	if sink, err := snaps.Create(raft.SnapshotVersionMax, 5, 2, raft.Configuration{}, 1, nil); err != nil || sink.Close() != nil {
		t.Fatal("could not write a snapshot:", err)
	}

	for want, o := range map[string]Options{
		"raft.db was lost":           {ID: "a", Dir: onlySnapshot},
		"is not the agent expected":  {ID: "a", Peers: g.peers, TLS: g.tls["b"], Dir: t.TempDir()},
		"belongs to agent":           {ID: "b", Peers: g.peers, TLS: g.tls["b"], Dir: g.dirs["b"]},
		"over TLS only":              {ID: "a", Peers: g.peers, Dir: t.TempDir()},
		"not among the peers":        {ID: "x", Peers: g.peers, TLS: g.tls["a"], Dir: t.TempDir()},
		"has no address":             {ID: "a", Peers: []Peer{{ID: "a"}, {ID: "b"}}, Dir: t.TempDir()},
		"open the raft log":          {ID: "a", Dir: damaged},
		"is given twice or contains": {ID: "a b", Dir: t.TempDir()},
	} {
		o.FSM = &listFSM{}
		n, err := New(o)
		if err == nil {
			_ = n.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

// An entry that the FSM does not understand ends the process; should it continue, nothing more is applied and no snapshot
// is written.
func TestUnknownEntryHaltsNode(t *testing.T) {
	t.Parallel()
	var fatal atomic.Value
	f := &listFSM{}
	n, err := New(Options{ID: "a", Dir: t.TempDir(), FSM: f, Fatal: func(err error) { fatal.Store(err.Error()) }})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Close() }()

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	pacetest.Eventually(t, "an entry is accepted", func() bool {
		_, _, err := n.Apply(ctx, []byte("good"))
		return err == nil
	})
	if _, _, err := n.Apply(ctx, []byte("poison")); !errors.Is(err, ErrUnknown) {
		t.Errorf("Apply of an invalid entry = %v, want ErrUnknown", err)
	}

	if _, _, err := n.Apply(ctx, []byte("after")); err == nil {
		t.Error("an entry after the poison was applied")
	}
	if fatal.Load() != "poisoned" || f.text() != "good" {
		t.Errorf("fatal %v, applied %q, want poisoned and only the good entry", fatal.Load(), f.text())
	}
	if err := n.Snapshot(); err == nil {
		t.Error("a snapshot was written after the poison")
	}
}

// earlierFSM cannot read a snapshot that has the line "later".
type earlierFSM struct{ listFSM }

var errLaterSnapshot = errors.New("a later release has written the snapshot")

func (f *earlierFSM) Restore(b []byte) error {
	if strings.Contains(string(b), "later") {
		return errLaterSnapshot
	}
	return f.listFSM.Restore(b)
}

func TestSnapshotOfALaterReleaseIsRefusedAlthoughAnOlderOneExists(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n, err := New(Options{ID: "a", Dir: dir, FSM: &listFSM{}})
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range []string{"earlier", "later"} {
		pacetest.Eventually(t, "an entry is accepted", func() bool {
			_, _, err := n.Apply(t.Context(), []byte(entry))
			return err == nil
		})
		if err := n.Snapshot(); err != nil {
			t.Error(err)
		}
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}

	if n, err = New(Options{ID: "a", Dir: dir, FSM: &earlierFSM{}}); err == nil {
		_ = n.Close()
	}
	if !errors.Is(err, errLaterSnapshot) {
		t.Errorf("New = %v, want %q", err, errLaterSnapshot)
	}
}

// slowStore is a log store whose disk hangs until it is let go.
type slowStore struct {
	logStore
	let chan struct{}
	err error
}

// StoreLogs hangs.
func (s *slowStore) StoreLogs(logs []*raft.Log) error {
	<-s.let
	if s.err != nil {
		return s.err
	}
	return s.logStore.StoreLogs(logs)
}

// A write that hangs ends the process at its deadline, while it still hangs, and no later write begins; one that fails
// ends it at once.
func TestHangingOrFailedWriteIsFatal(t *testing.T) {
	t.Parallel()
	fatal := make(chan error, 2)
	s := &slowStore{logStore: nopStore{}, let: make(chan struct{})}
	g := &guardedStore{logStore: s, deadline: 20 * time.Millisecond, fatal: func(err error) { fatal <- err }}
	done := make(chan error, 1)
	go func() { done <- g.StoreLog(&raft.Log{Index: 1}) }()
	if err := <-fatal; !strings.Contains(err.Error(), "did not answer") {
		t.Fatalf("fatal error = %v, want \"did not answer\"", err)
	}
	if err := g.SetUint64([]byte("CurrentTerm"), 7); !errors.Is(err, errDead) {
		t.Fatalf("a write after the deadline: %v, want errDead", err)
	}

	close(s.let)
	if err := <-done; !errors.Is(err, errDead) {
		t.Fatalf("the late write reports %v, want errDead", err)
	}
	s.err = errors.New("no space left on device")
	g = &guardedStore{logStore: s, deadline: time.Minute, fatal: func(err error) { fatal <- err }}
	if err := g.StoreLog(&raft.Log{Index: 1}); !errors.Is(err, errDead) {
		t.Fatalf("StoreLog on a failing disk = %v, want errDead", err)
	}
	if err := <-fatal; !strings.Contains(err.Error(), "no space left") {
		t.Fatalf("fatal error = %v, want \"no space left\"", err)
	}
}

// nopStore is a store that forgets.
type nopStore struct{ logStore }

// StoreLogs forgets.
func (nopStore) StoreLogs([]*raft.Log) error { return nil }

// GetUint64 knows nothing.
func (nopStore) GetUint64([]byte) (uint64, error) { return 0, errors.New("not found") }

// SetUint64 forgets.
func (nopStore) SetUint64([]byte, uint64) error { return nil }

// A node without peers leads without waiting for its heartbeat timeout, at its first start and at the next.
func TestSingleNodeElectsImmediately(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for range 2 {
		n, err := New(Options{ID: "a", Dir: dir, FSM: &listFSM{}, Heartbeat: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		pacetest.Eventually(t, "the node leads", n.IsLeader)
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

package raftnode

import (
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestNodeStartsWithExpiredCertificate(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	ca, err := NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}

	old, err := ca.Issue(t.TempDir(), "a", time.Now().AddDate(-2, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	if end, err := CertificateExpiry(old.CertFile); err != nil || time.Since(end) < 300*24*time.Hour {
		t.Errorf("CertificateExpiry = %s, %v, want at least 300 days ago", end, err)
	}

	n, err := New(Options{ID: "a", Peers: g.peers, TLS: old, Dir: t.TempDir(), FSM: &listFSM{}})
	if err != nil {
		t.Fatal(err)
	}
	if n.Leader() != "" {
		t.Error("it has a leader")
	}
	if err := n.Close(); err != nil {
		t.Error(err)
	}
}

func TestConnectionClosesWhenCertificateExpires(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	var err error
	if g.tls["a"], err = g.ca.Issue(t.TempDir(), "a", time.Now().AddDate(-1, 0, 0).Add(10*time.Second)); err != nil {
		t.Fatal(err)
	}

	end, err := CertificateExpiry(g.tls["a"].CertFile)
	if err != nil {
		t.Fatal(err)
	}
	g.start("a", "b")
	streams := map[string]net.Conn{}
	for from, to := range map[string]string{"a": "b", "b": "a"} {
		if streams[from], err = g.nodes[from].net.dial(t.Context(), to, streamCall); err != nil {
			t.Fatal(err)
		}
		defer streams[from].Close()
	}

	for from, c := range streams {
		_, err = c.Read(make([]byte, 1))
		if left := time.Until(end); err == nil || left > 0 || left < -30*time.Second {
			t.Errorf("the connection that %s opened ended %s before the certificate: %v", from, left, err)
		}
	}
}

// fullStore is a log store whose disk is full for a while.
type fullStore struct {
	nopStore
	writes atomic.Int32
	full   int32 // writes that fail
}

func (s *fullStore) write() error {
	if s.writes.Add(1) <= s.full {
		return &fsError{}
	}
	return nil
}

// fsError wraps ENOSPC, as errors of files do.
type fsError struct{}

func (*fsError) Error() string { return "write raft.db: no space left on device" }
func (*fsError) Unwrap() error { return syscall.ENOSPC }

func (s *fullStore) StoreLogs([]*raft.Log) error    { return s.write() }
func (s *fullStore) SetUint64([]byte, uint64) error { return s.write() }
func (*fullStore) DeleteRange(uint64, uint64) error { return nil }
func (*fullStore) LastIndex() (uint64, error)       { return 4, nil }

// A full disk also delays votes.
func TestFullDiskRefusesEntriesWithoutExit(t *testing.T) {
	t.Parallel()
	open := func(full int32) *guardedStore {
		return &guardedStore{logStore: &fullStore{full: full}, deadline: time.Minute, closed: make(chan struct{}),
			fatal: func(err error) { t.Errorf("fatal: %v", err) }}
	}
	if !isFull(errors.New("file resize error: truncate raft.db: " + syscall.ENOSPC.Error())) { // as bbolt says it
		t.Error("a file that cannot grow is another failure")
	}

	g := open(1)
	if err := g.StoreLog(&raft.Log{Index: 5}); !errors.Is(err, ErrFull) || !errors.Is(classify(err), ErrFull) {
		t.Fatalf("StoreLog on a full disk = %v, want ErrFull", err)
	}
	if err := g.StoreLog(&raft.Log{Index: 5}); err != nil || g.full.Load() {
		t.Fatalf("StoreLog after space was freed = %v, want success and the full flag cleared", err)
	}
	if err := open(1).SetUint64([]byte("CurrentTerm"), 7); err != nil {
		t.Fatalf("a term waits for space: %v", err)
	}
	g = open(1)
	if err := g.DeleteRange(5, 9); err != nil {
		t.Fatal(err)
	}

	if err := g.StoreLog(&raft.Log{Index: 5}); err != nil {
		t.Fatalf("an entry in the place of others waits for space: %v", err)
	}
	g = open(1000)
	g.noVoteUntil.Store(everyTerm)
	if err := g.SetUint64(keyVoteTerm, 7); !errors.Is(err, errNotVoting) {
		t.Errorf("an agent that copies the others does not wait to vote: %v", err)
	}
	if err := g.abstain(7); !errors.Is(err, ErrFull) || g.noVoteUntil.Load() != everyTerm {
		t.Errorf("it votes only when that is written: %v", err)
	}

	g, ended := open(1000), make(chan struct{})
	go func() {
		defer close(ended)
		_ = g.SetUint64([]byte("CurrentTerm"), 7)
		t.Error("it returned")
	}()
	close(g.closed)
	<-ended
}

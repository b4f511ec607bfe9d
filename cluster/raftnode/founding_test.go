package raftnode

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"foreshadow/cluster/kernel/kerneltest"
	"foreshadow/cluster/pace/pacetest"
)

// gatedProxy is a proxy for a node's address that forwards nothing until it is opened.
func gatedProxy(t *testing.T, behind string) (addr string, open func()) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	var wg sync.WaitGroup
	opened := make(chan struct{})
	ctx, stop := context.WithCancel(context.Background())
	pass := func(in net.Conn) {
		defer in.Close()
		var d net.Dialer
		out, err := d.DialContext(ctx, "tcp", behind)
		if err != nil {
			return
		}
		defer out.Close()
		defer context.AfterFunc(ctx, func() { in.Close(); out.Close() })()
		wg.Go(func() { _, _ = io.Copy(out, in); out.Close() })
		_, _ = io.Copy(in, out)
	}

	wg.Go(func() {
		select {
		case <-opened:
		case <-ctx.Done():
		}
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			wg.Go(func() { pass(c) })
		}
	})
	t.Cleanup(func() { stop(); ln.Close(); wg.Wait() })
	return ln.Addr().String(), sync.OnceFunc(func() { close(opened) })
}

// Two nodes found the group with a third one that is slower, and then one of the two is lost. The third one has been
// there from the beginning, so it votes although there is a history that it has not seen.
func TestSlowFounderVotes(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.start("a", "b")
	all := g.peers
	g.peers = append([]Peer{}, all...)
	var open [2]func()
	for i := range open {
		g.peers[i].Addr, open[i] = gatedProxy(t, all[i].Addr)
	}

	g.start("c")
	g.peers = all
	g.apply("decided without c")
	for id, n := range g.nodes {
		if n.IsLeader() {
			n.Abandon()
			delete(g.nodes, id)
		}
	}

	for _, open := range open {
		open()
	}
	g.apply("decided with c")
	pacetest.Eventually(t, "c has both entries", func() bool {
		return g.fsms["c"].text() == "decided without c decided with c"
	})
}

// A founding that was interrupted between its two writes starts over at the next start.
func TestInterruptedBootstrapRestarts(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.peers = []Peer{{ID: "a"}}
	if err := os.MkdirAll(g.dirs["a"], 0o700); err != nil {
		t.Fatal(err)
	}
	s, err := openStore(filepath.Join(g.dirs["a"], "raft.db"), g.fatal)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.SetUint64(keyTerm, 1); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	g.start("a")
	g.apply("founded")
}

func TestFounderWithFullDiskCatchesUpLater(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	kerneltest.MountDisk(t, dir, 1)

	g := newGroup(t)
	g.dirs["a"] = filepath.Join(dir, "a")
	g.start("a")
	filler := filepath.Join(dir, "filler")
	f, err := os.Create(filler)
	if err != nil {
		t.Fatal(err)
	}

	_, err = io.Copy(f, zeros{})
	f.Close()
	if !isFull(err) {
		t.Fatalf("filling the disk: %v, want ENOSPC", err)
	}
	g.start("b", "c")
	long := strings.Repeat("decided", 10_000) // what bbolt has reserved does not hold it
	g.apply(long)
	pacetest.Eventually(t, "the disk is reported full", g.nodes["a"].DiskFull)
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	pacetest.Eventually(t, "a has caught up", func() bool {
		return g.fsms["a"].text() == long && !g.nodes["a"].Joining()
	})
}

// zeros has no end.
type zeros struct{}

func (zeros) Read(b []byte) (int, error) { return len(b), nil }

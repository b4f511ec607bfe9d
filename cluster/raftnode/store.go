package raftnode

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

type logStore interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

const writeDeadline = 10 * time.Second

// guardedStore ends the process when a write fails or exceeds its deadline. If the node continued, the abandoned write
// could later overwrite the next leader's entry at the same index. Reads are not wrapped, because Raft compares their
// errors by text.
//
// A full disk is not fatal, because the write leaves nothing behind. Log entries are rejected, which makes a leader
// step down. Votes and terms, which Raft cannot do without, wait for space.
type guardedStore struct {
	logStore
	deadline    time.Duration
	fatal       func(error)
	dead        atomic.Bool
	full        atomic.Bool   // the last write found the disk full
	truncated   atomic.Bool   // the log was truncated or is new; the next append must succeed
	closed      chan struct{} // ends waits for disk space
	noVoteUntil atomic.Uint64 // no votes in terms up to this one
	appended    notifier
}

// ErrFull means that nothing was done because the disk is full.
var ErrFull = errors.New("the disk of this agent is full")

// isFull detects a full disk or quota. It must compare text, because bbolt does not wrap the error when it fails to
// grow its file.
func isFull(err error) bool {
	for _, full := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		if errors.Is(err, full) || err != nil && strings.HasSuffix(err.Error(), ": "+full.Error()) {
			return true
		}
	}
	return false
}

const spaceRetryDelay = time.Second

// wait retries a write until there is space. If the node stops first, wait exits Raft's goroutine: Raft would panic on
// an error, and on success it would rely on a vote that was never written.
func (g *guardedStore) wait(what string, f func() error) error {
	for {
		err := g.write(what, f)
		if !errors.Is(err, ErrFull) {
			return err
		}
		select {
		case <-time.After(spaceRetryDelay):
		case <-g.closed:
			runtime.Goexit()
		}
	}
}

// Keys in the stable store.
var (
	keyMute     = []byte("ForeshadowMute")
	keyHistory  = []byte("ForeshadowHistory")
	keyVoteTerm = []byte("LastVoteTerm") // written by Raft before every vote, even for itself
	keyTerm     = []byte("CurrentTerm")  // written by Raft
)

// everyTerm keeps an agent from voting until it has caught up.
const everyTerm = math.MaxUint64

// errNotVoting fails the write of a vote, which keeps Raft from casting it.
var errNotVoting = errors.New("this agent does not vote until it has caught up with the others")

// errDead is returned for every write after a fatal one.
var errDead = errors.New("the raft log is closed after a write that failed or hung")

// openStore opens the log file, and converts bbolt's panic on a corrupt file into an error.
func openStore(path string, fatal func(error)) (s *guardedStore, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the raft log %q is damaged (%v): move it away; with other agents running, "+
				"this one copies their state", path, p)
		}
	}()
	b, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{Timeout: 2 * time.Second}})
	if err != nil {
		return nil, fmt.Errorf("open the raft log %q: %w", path, err)
	}
	s = &guardedStore{logStore: b, deadline: writeDeadline, fatal: fatal, closed: make(chan struct{})}
	term, err := b.GetUint64(keyMute)
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return nil, errors.Join(fmt.Errorf("read the raft log %q: %w", path, err), b.Close())
	}
	s.noVoteUntil.Store(term)
	return s, nil
}

// abstain durably forbids voting in terms up to upTo. It does not wait for disk space.
func (g *guardedStore) abstain(upTo uint64) error {
	if err := g.write("write a raft term", func() error { return g.logStore.SetUint64(keyMute, upTo) }); err != nil {
		return err
	}
	g.noVoteUntil.Store(upTo)
	return nil
}

// bootstrapped reports whether a non-empty store holds more than an interrupted bootstrap (term 1 without its log
// entry). It rolls back an interrupted bootstrap, which is safe because no votes are cast in term 1.
func (g *guardedStore) bootstrapped() (bool, error) {
	term, err := g.GetUint64(keyTerm)
	if errors.Is(err, raftboltdb.ErrKeyNotFound) { // the node has forgotten its votes and its latest entries
		return true, errors.New("raft.db was lost, and only snapshots remain; restore the directory cluster from a backup, " +
			"or remove it if other agents have a copy")
	}
	last, lastErr := g.LastIndex()
	if err = errors.Join(err, lastErr); err != nil || term != 1 || last > 0 {
		return true, err
	}
	return false, g.write("write a raft term", func() error { return g.logStore.SetUint64(keyTerm, 0) })
}

// Joining reports whether this node is still catching up and therefore does not vote.
func (n *Node) Joining() bool { return n.store.noVoteUntil.Load() == everyTerm }

// write runs f in the caller's goroutine, so that it is never abandoned, with a timer that enforces the deadline.
func (g *guardedStore) write(what string, f func() error) error {
	if g.dead.Load() {
		return errDead
	}
	t := time.AfterFunc(g.deadline, func() {
		g.die(fmt.Errorf("%s: the disk did not answer within %s", what, g.deadline))
	})
	err := f()
	t.Stop()
	g.full.Store(isFull(err))
	switch {
	case isFull(err) && !g.dead.Load():
		return fmt.Errorf("%s: %w", what, ErrFull)
	case err != nil:
		g.die(fmt.Errorf("%s: %w", what, err))
	}
	if g.dead.Load() {
		return errDead
	}
	return nil
}

func (g *guardedStore) die(err error) {
	if !g.dead.Swap(true) {
		g.fatal(err)
	}
}

func (g *guardedStore) StoreLog(log *raft.Log) error { return g.StoreLogs([]*raft.Log{log}) }

// StoreLogs waits for disk space after a truncation, because Raft still assumes the old log length.
func (g *guardedStore) StoreLogs(logs []*raft.Log) error {
	write := g.write
	if g.truncated.Load() {
		write = g.wait
	}
	err := write("write the raft log", func() error { return g.logStore.StoreLogs(logs) })
	if err == nil {
		g.truncated.Store(false)
		g.appended.broadcast()
	}
	return err
}

func (g *guardedStore) DeleteRange(from, to uint64) error {
	err := g.write("shorten the raft log", func() error { return g.logStore.DeleteRange(from, to) })
	if last, e := g.LastIndex(); err == nil && e == nil && last < from {
		g.truncated.Store(true)
	}
	return err
}

// Set skips unchanged values, like SetUint64.
func (g *guardedStore) Set(key, val []byte) error {
	if old, err := g.Get(key); err == nil && bytes.Equal(old, val) && len(val) > 0 {
		return nil
	}
	return g.wait("write a raft vote", func() error { return g.logStore.Set(key, val) })
}

// SetUint64 skips unchanged values. Raft rewrites the term at each start, which must work on a full disk.
func (g *guardedStore) SetUint64(key []byte, val uint64) error {
	if bytes.Equal(key, keyVoteTerm) && val <= g.noVoteUntil.Load() {
		return errNotVoting
	}
	if old, err := g.GetUint64(key); err == nil && old == val && val > 0 {
		return nil
	}
	return g.wait("write a raft term", func() error { return g.logStore.SetUint64(key, val) })
}

package raftnode

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/hashicorp/raft"
)

// Copy describes the log of a stopped agent.
type Copy struct {
	ID     string
	Agents []string // group members
	Last   uint64   // last log index
}

// Recover makes a stopped agent the only member of its group. It applies all log entries, even uncommitted ones,
// followed by the entry that finalEntry returns. If write is false, only the FSM changes. The other agents must rejoin
// with empty directories.
func Recover(dir string, f FSM, finalEntry func(c Copy) ([]byte, error), write bool) (c Copy, err error) {
	if c.ID, err = ownerOf(dir); err != nil {
		return c, fmt.Errorf("read the cluster directory: %w", err)
	}
	var halted error
	fatal := func(err error) { halted = err }
	store, err := openStore(filepath.Join(dir, "raft.db"), fatal)
	if err != nil {
		return c, fmt.Errorf("%w (is the agent still running?)", err)
	}
	defer func() { err = errors.Join(err, store.Close()) }()

	logger := libraryLog(slog.New(slog.DiscardHandler))
	snaps, err := raft.NewFileSnapshotStoreWithLogger(dir, 3, logger)
	if err != nil {
		return c, fmt.Errorf("open the snapshots in %q: %w", dir, err)
	}

	over := &recoveryStore{LogStore: store, SnapshotStore: snaps, write: write}
	if err := over.survey(&c); err != nil {
		return c, err
	}
	if over.last.Data, err = finalEntry(c); err != nil {
		return c, err
	}

	o := Options{ID: c.ID, Heartbeat: enqueueTimeout}
	_, trans := raft.NewInmemTransport(raft.ServerAddress(c.ID)) // only encodes server names in the snapshot
	alone := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(c.ID), Address: raft.ServerAddress(c.ID)}}}
	adapter := &fsmAdapter{fsm: f, fatal: fatal, learn: func(string) {}}
	err = raft.RecoverCluster(o.raftConfig(logger), adapter, over, store, over, trans, alone)
	if err = errors.Join(halted, err); err != nil || !write {
		return c, err
	}
	return c, store.abstain(0) // there is no other node to catch up with
}

// recoveryStore presents the log to Raft with one extra entry at the end. It discards Raft's writes unless write is set.
type recoveryStore struct {
	raft.LogStore
	raft.SnapshotStore
	last  raft.Log
	write bool
}

// survey finds the end of the log and the agents of the group.
func (r *recoveryStore) survey(c *Copy) error {
	var group raft.Configuration
	snaps, err := r.SnapshotStore.List()
	if err != nil {
		return fmt.Errorf("list the snapshots: %w", err)
	}
	r.last.Type = raft.LogCommand
	if len(snaps) > 0 {
		group, r.last.Index, r.last.Term = snaps[0].Configuration, snaps[0].Index, snaps[0].Term
	}

	end, err := r.LogStore.LastIndex()
	if err != nil {
		return fmt.Errorf("read the raft log: %w", err)
	}
	for r.last.Index < end {
		var l raft.Log
		if err := r.LogStore.GetLog(r.last.Index+1, &l); err != nil {
			return fmt.Errorf("read entry %d of the raft log: %w", r.last.Index+1, err)
		}
		if l.Type == raft.LogConfiguration {
			group = raft.DecodeConfiguration(l.Data)
		}
		r.last.Index, r.last.Term = l.Index, l.Term
	}

	for _, s := range group.Servers {
		c.Agents = append(c.Agents, string(s.ID))
	}
	if c.Last = r.last.Index; c.Last == 0 {
		return errors.New("this agent has no history to recover from")
	}
	r.last.Index++
	return nil
}

func (r *recoveryStore) LastIndex() (uint64, error) { return r.last.Index, nil }

func (r *recoveryStore) GetLog(index uint64, l *raft.Log) error {
	if index == r.last.Index {
		*l = r.last
		return nil
	}
	return r.LogStore.GetLog(index, l)
}

func (r *recoveryStore) DeleteRange(from, to uint64) error {
	if !r.write {
		return nil
	}
	return r.LogStore.DeleteRange(from, to)
}

func (r *recoveryStore) Create(
	v raft.SnapshotVersion, index, term uint64, c raft.Configuration, at uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	if !r.write {
		return &raft.DiscardSnapshotSink{}, nil
	}
	return r.SnapshotStore.Create(v, index, term, c, at, trans)
}

package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"foreshadow/cluster/archive"
	"foreshadow/cluster/raftnode"
	"foreshadow/cluster/state"
)

// Recovery describes the replica that a cluster is recovered from.
type Recovery struct {
	Agent   string   // owner of the replica
	Lost    []string // the other agents of the cluster
	Last    uint64   // last log index; recover from the replica with the highest
	Entries uint64   // number of audit entries
	Until   time.Time
}

// Recover turns one stopped agent's replica into a single-agent cluster after the majority is permanently lost. All of
// the replica's entries are applied, even uncommitted ones, so open requests are ended and governance is frozen until
// both accounts unfreeze it. If write is false, Recover only inspects the replica.
func Recover(dir string, now time.Time, write bool) (Recovery, error) {
	archiveDir := filepath.Join(dir, "archive")
	if !write { // discard the pages that replaying the log creates
		var err error
		if archiveDir, err = os.MkdirTemp("", "foreshadow-recover-"); err != nil {
			return Recovery{}, fmt.Errorf("recover the cluster: %w", err)
		}
		defer os.RemoveAll(archiveDir)
	}

	fsm := newReplica(nil, slog.New(slog.DiscardHandler))
	c, err := raftnode.Recover(dir, fsm, func(c raftnode.Copy) (_ []byte, err error) {
		if write && len(c.Agents) == 1 {
			return nil, fmt.Errorf("agent %q is already the only agent", c.ID)
		}
		if fsm.pages, err = archive.Open(archiveDir); err != nil {
			return nil, err
		}
		return state.Encode(state.Envelope{Stamp: state.At(now), Command: &state.Recover{Agent: c.ID}})
	}, write)
	if err != nil {
		return Recovery{}, fmt.Errorf("recover the cluster: %w", err)
	}

	s := readState(fsm, (*state.State).Copy)
	r := Recovery{Agent: c.ID, Last: c.Last, Entries: s.Archived().Entries,
		Lost: slices.DeleteFunc(c.Agents, func(id string) bool { return id == c.ID })}
	for _, e := range s.Audit(0) {
		if e.Index <= c.Last {
			r.Entries, r.Until = e.Seq, e.At.Time()
		}
	}
	if r.Entries == 0 {
		return r, errors.New("recover the cluster: this agent's copy holds no decision")
	}
	return r, nil
}

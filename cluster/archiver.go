package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"foreshadow/cluster/archive"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/raftnode"
	"foreshadow/cluster/state"
)

// archiver keeps the replicated state small. On the leader it archives old decisions. On every agent it copies missing
// archive pages from the other agents.
type archiver struct {
	link  *link
	pages *archive.Store
	write time.Time // earliest time for the next command
	copy  time.Time // earliest time for the next page copy
	saved uint64    // last index covered by a local snapshot
}

// retryAt returns the time to retry a rejected command (an older agent may not support it) or a failed page copy. Both
// ask every agent, so the delay grows with the cluster.
func (k *archiver) retryAt() time.Time {
	return time.Now().Add(2 * time.Second * time.Duration(max(1, len(k.link.others())/raftnode.MaxVoters)))
}

const snapshotEvery = 10 * time.Minute

// run works until ctx ends and then writes a snapshot. An agent that restarts without a leader has only its snapshot,
// and needs it to authenticate even reader logins.
func (k *archiver) run(ctx context.Context) {
	next := time.Now().Add(snapshotEvery)
	defer k.snapshot()
	for range pace.Ticks(ctx, pollLeader) {
		if k.link.raft.IsLeader() && time.Now().After(k.write) {
			if err := k.shrink(ctx); err != nil && ctx.Err() == nil {
				k.write = k.retryAt()
				k.link.log.Debug("could not archive old decisions", "error", err)
			}
		}
		if time.Now().After(next) {
			next = time.Now().Add(snapshotEvery)
			k.snapshot()
		}
		if time.Now().Before(k.copy) {
			continue
		}
		if err := k.fill(ctx); err != nil && ctx.Err() == nil {
			k.copy = k.retryAt()
			k.link.log.Debug("the archive is still incomplete", "error", err)
		}
	}
}

// snapshot writes a snapshot if the state has changed. A duplicate would make Raft discard an older snapshot.
func (k *archiver) snapshot() {
	index := k.link.fsm.Index()
	if index == k.saved {
		return
	}
	if err := k.link.raft.Snapshot(); err != nil {
		k.link.log.Debug("no snapshot was written", "error", err)
		return
	}
	k.saved = index
}

// shrink submits the archiving commands that are due, one page at a time.
func (k *archiver) shrink(ctx context.Context) error {
	for ctx.Err() == nil {
		c := readState(k.link.fsm, (*state.State).NextMaintenance)
		if c == nil {
			return nil
		}
		if _, err := k.link.submit(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// fill copies missing pages from the other agents, newest first. The state holds the final hashes of the newest page,
// and each page holds those of its predecessor.
func (k *archiver) fill(ctx context.Context) error {
	for ctx.Err() == nil {
		n, to := k.pages.Gap(readState(k.link.fsm, (*state.State).Archived))
		if n == 0 {
			return nil
		}
		p, err := k.copyPage(ctx, n, to)
		if err != nil {
			return err
		}
		if err := errors.Join(k.pages.Put(p), k.pages.Sync()); err != nil {
			return err
		}
	}
	return nil
}

// copyPage tries each agent in turn until one returns a page that matches the mark.
func (k *archiver) copyPage(ctx context.Context, n uint64, to state.Mark) (*state.Page, error) {
	errs := []error{fmt.Errorf("page %d of the archive: no other agent has it", n)}
	for _, id := range k.link.others() {
		p, err := k.copyFrom(ctx, id, n)
		if err == nil {
			err = p.Check(to)
		}
		if err == nil {
			return p, nil
		}
		errs = append(errs, fmt.Errorf("agent %s: %w", id, err))
	}
	return nil, errors.Join(errs...)
}

// pageChunkSize is the maximum number of page bytes in one reply.
const pageChunkSize = 1 << 20

func (k *archiver) copyFrom(ctx context.Context, id string, n uint64) (*state.Page, error) {
	var text []byte
	for {
		a, err := k.link.ask(ctx, id, rpcRequest{Ask: askPage, Seq: n, Offset: len(text)})
		if err != nil {
			return nil, err
		}
		if a.Problem != "" {
			return nil, errors.New(a.Text)
		}
		text = append(text, a.Piece...)
		if len(a.Piece) < pageChunkSize {
			return state.DecodePage(text)
		}
	}
}

// pageChunk serves askPage.
func (l *link) pageChunk(n uint64, offset int) rpcReply {
	text, err := l.fsm.pages.Text(n)
	if err != nil {
		return rpcReply{Problem: problemBad, Text: err.Error()}
	}
	text = text[max(0, min(offset, len(text))):]
	return rpcReply{Piece: text[:min(pageChunkSize, len(text))]}
}

// admit rejects a potentially large command before it is replicated. The local state and clock may be stale, so a
// refusal is checked again after committing a Tick.
func (l *link) admit(ctx context.Context, e state.Envelope) *state.Refusal {
	refusal := func() *state.Refusal {
		return readState(l.fsm, func(s *state.State) *state.Refusal { return s.Admit(e) })
	}
	if refusal() == nil {
		return nil
	}
	if _, _, err := l.commit(ctx, state.Envelope{Command: &state.Tick{}}); err != nil {
		return nil // the command's own commit will fail too
	}
	return refusal()
}

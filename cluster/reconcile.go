package cluster

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// ErrUndecided is returned, wrapped, by an Executor that cannot yet tell whether the work succeeded or was undone. The
// Executor is called again with the same fencing token.
var ErrUndecided = errors.New("the outcome of the work is not decided")

// The worker's poll interval, and its delay after a refused claim or an undecided execution.
const (
	pollInterval = 2 * time.Second
	retryDelay   = time.Second
)

// worker executes this agent's requests.
type worker struct {
	node *Node
	work sync.WaitGroup
	mu   sync.Mutex           // guards next
	next map[uint64]time.Time // earliest retry per request; zero while it runs
}

// run claims approved requests and executes claimed ones, including those claimed before a restart.
func (w *worker) run(ctx context.Context) {
	defer w.work.Wait()
	for {
		for _, r := range w.due() {
			w.work.Go(func() {
				w.claimAndExecute(ctx, r)
				w.mu.Lock()
				defer w.mu.Unlock()
				w.next[r.ID] = time.Now().Add(retryDelay) // most requests are finished by then
			})
		}
		select {
		case <-ctx.Done():
			return
		case <-w.node.fsm.changed:
		case <-pace.After(pollInterval):
		}
	}
}

// due returns the requests to start now and marks them as running.
func (w *worker) due() (out []state.Request) {
	all := readState(w.node.fsm, func(s *state.State) []state.Request { return s.Work(w.node.id) })
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range all {
		if next, known := w.next[r.ID]; !known || !next.IsZero() && time.Now().After(next) {
			w.next[r.ID] = time.Time{}
			out = append(out, r)
		}
	}
	return out
}

// claimAndExecute claims and executes a request. It rereads the request through the leader, because a lagging replica
// could show as claimed a request that was completed, and undone by another request, long ago.
func (w *worker) claimAndExecute(ctx context.Context, r state.Request) {
	n := w.node
	log := n.opts.Log.With("request", r.ID, "kind", r.Title())
	if r.Phase == state.Approved {
		if _, err := n.link.submit(ctx, &state.Claim{ID: r.ID, Agent: n.id}); err != nil {
			log.Info("a request was not claimed", "error", err)
			return
		}
	}

	r, err := n.Show(ctx, r.ID)
	if err != nil || !r.Phase.Claimed() {
		return
	}
	if refusal := readState(n.fsm, func(s *state.State) *state.Refusal { return s.VerifyApprovals(&r) }); refusal != nil {
		log.Error("refusing to execute a claimed request whose approvals cannot be verified", "error", refusal)
		return
	}

	log.Info("a request is carried out", "fence", r.Fence, "again", r.Phase == state.Indeterminate)
	hold := state.Hold{ID: r.ID, Fence: r.Fence, Agent: n.id}
	receipt, err := w.execute(ctx, r, hold)
	if ctx.Err() != nil {
		return // shutting down; the next start resumes with the same fence
	}
	if errors.Is(err, ErrUndecided) {
		log.Warn("the outcome of a request is not known yet; retrying", "error", err)
		return
	}

	var c state.Command = &state.Complete{Hold: hold, Receipt: receipt}
	if err != nil {
		log.Warn("a request failed", "error", err)
		c = &state.Fail{Hold: hold, Reason: cmp.Or(n.stopped(r.ID), sqlerr.From(err).Message)}
	}
	w.report(ctx, c)
}

// stopped returns who stopped a build and why, or "" if it was not stopped.
func (n *Node) stopped(id uint64) string {
	r, _ := n.Local.Request(id)
	return r.Stopped
}

const stopPollInterval = 250 * time.Millisecond

// execute runs the executor while renewing the lease, and cancels it if the build is stopped.
func (w *worker) execute(ctx context.Context, r state.Request, hold state.Hold) (string, error) {
	alive, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	defer renewing.Wait()
	defer cancel()
	renewing.Go(func() {
		for range pace.Ticks(alive, state.LeaseTTL.Duration()/4) {
			_, _ = w.node.link.submit(alive, &state.Renew{Hold: hold}) // retried at the next tick
		}
	})
	working, stop := context.WithCancel(ctx)
	defer stop()
	renewing.Go(func() {
		for range pace.Ticks(alive, stopPollInterval) {
			if w.node.stopped(r.ID) != "" {
				stop()
			}
		}
	})
	return w.node.opts.Executor.Execute(working, r)
}

// report submits the result of a request, retrying transient errors.
func (w *worker) report(ctx context.Context, c state.Command) {
	_, err := w.node.link.submit(ctx, c)
	for Retryable(err) && ctx.Err() == nil {
		w.node.opts.Log.Warn("retrying to record the result of a request", "error", err)
		_, err = w.node.link.submit(ctx, c)
	}
	if err != nil && !Retryable(err) {
		w.node.opts.Log.Error("could not record the result of a request", "error", err)
	}
}

package cluster

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// ErrUndecided is returned (wrapped) by an Executor that can tell neither that the work is done nor that nothing of it
// is left. It is called again under the same fence.
var ErrUndecided = errors.New("the outcome of the work is not decided")

// Pauses of a worker: between looks when nothing changed, and after a claim that was refused or an undecided execution.
const (
	lookAgain = 2 * time.Second
	calmDown  = time.Second
)

// worker has this agent's requests carried out.
type worker struct {
	node *Node
	work sync.WaitGroup
	mu   sync.Mutex           // of next
	next map[uint64]time.Time // when a request may be looked at again; zero while it is worked on
}

// run looks for requests after every change: approved ones are claimed, claimed ones are carried out, those of an
// earlier life of the agent too.
func (w *worker) run(ctx context.Context) {
	defer w.work.Wait()
	t := time.NewTicker(lookAgain)
	defer t.Stop()
	for {
		for _, r := range w.due() {
			w.work.Go(func() {
				w.carryOut(ctx, r)
				w.mu.Lock()
				defer w.mu.Unlock()
				w.next[r.ID] = time.Now().Add(calmDown) // most have reached their end by then
			})
		}
		select {
		case <-ctx.Done():
			return
		case <-w.node.fsm.changed:
		case <-t.C:
		}
	}
}

// due gives the requests to begin with now and marks them as taken.
func (w *worker) due() (out []state.Request) {
	all := look(w.node.fsm, func(s *state.State) []state.Request { return s.Work(w.node.id) })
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

// carryOut claims a request and has it executed. Whatever it learned before is read again from the leader: a copy that
// lags could hold a request as claimed that was done, and undone by another, long ago.
func (w *worker) carryOut(ctx context.Context, r state.Request) {
	n := w.node
	log := n.opts.Log.With("request", r.ID, "kind", r.Title())
	if r.Phase == state.Approved {
		if _, err := n.link.submit(ctx, &state.Claim{ID: r.ID, Agent: n.id}); err != nil {
			log.Info("a request was not claimed", "error", err)
			return
		}
	}
	r, err := n.Show(ctx, r.ID)
	if err != nil || (r.Phase != state.Executing && r.Phase != state.Indeterminate) {
		return
	}
	if refusal := look(n.fsm, func(s *state.State) *state.Refusal { return s.Proven(&r) }); refusal != nil {
		log.Error("a claimed request is not proven to be approved and is not executed", "error", refusal)
		return
	}
	log.Info("a request is carried out", "fence", r.Fence, "again", r.Phase == state.Indeterminate)
	hold := state.Hold{ID: r.ID, Fence: r.Fence, Agent: n.id}
	receipt, err := w.execute(ctx, r, hold)
	if ctx.Err() != nil {
		return // the agent stops; the next start goes on under the same fence
	}
	if errors.Is(err, ErrUndecided) {
		log.Warn("the outcome of a request is not decided yet and is looked at again", "error", err)
		return
	}
	var c state.Command = &state.Complete{Hold: hold, Receipt: receipt}
	if err != nil {
		log.Warn("a request failed", "error", err)
		c = &state.Fail{Hold: hold, Reason: cmp.Or(n.stopped(r.ID), sqlerr.From(err).Message)}
	}
	w.report(ctx, c)
}

// stopped says who asked for the end of a build, and why; "" if nobody did.
func (n *Node) stopped(id uint64) string {
	r, _ := n.Request(id)
	return r.Stopped
}

// lookForStop is how often a worker looks whether its build is to be stopped.
const lookForStop = 250 * time.Millisecond

// execute runs the executor, keeps the claim alive meanwhile, and ends the executor's context when the build is to be
// stopped.
func (w *worker) execute(ctx context.Context, r state.Request, hold state.Hold) (string, error) {
	alive, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	defer renewing.Wait()
	defer cancel()
	renewing.Go(func() {
		every(alive, state.LeaseTTL.Duration()/4, func() {
			_, _ = w.node.link.submit(alive, &state.Renew{Hold: hold}) // the next one comes soon
		})
	})
	working, stop := context.WithCancel(ctx)
	defer stop()
	renewing.Go(func() {
		every(alive, lookForStop, func() {
			if w.node.stopped(r.ID) != "" {
				stop()
			}
		})
	})
	return w.node.opts.Executor.Execute(working, r)
}

// every does something again and again until ctx ends.
func every(ctx context.Context, pause time.Duration, do func()) {
	t := time.NewTicker(pause)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			do()
		}
	}
}

// report tells the cluster how it ended, as long as it takes.
func (w *worker) report(ctx context.Context, c state.Command) {
	for ctx.Err() == nil {
		_, err := w.node.link.submit(ctx, c)
		switch sqlerr.Code(err) {
		case "":
			return
		case sqlerr.CannotConnectNow, sqlerr.TransactionUnknown, sqlerr.QueryCanceled:
			w.node.opts.Log.Warn("the end of a request is reported again", "error", err)
		default:
			w.node.opts.Log.Error("the end of a request was not accepted", "error", err)
			return
		}
	}
}

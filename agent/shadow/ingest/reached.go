package ingest

import (
	"context"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

// reachWait is how long a reader waits for capture to reach a recent time.
const reachWait = 5 * time.Second

// Reached waits until all commits up to a time are stored, and fails if capture does not get there soon. Otherwise a
// repeated query could return different rows. Future times are rejected elsewhere.
func (g *Ingest) Reached(ctx context.Context, at time.Time) error {
	began, flushed := time.Now(), false
	for range pace.Backoff(ctx, 20*time.Millisecond, 250*time.Millisecond) {
		s, stored := g.Status(), g.o.Store.Stored()
		switch waited := time.Since(began); {
		case s.State == stopped || at.After(began.Add(reachWait)): // a stopped database no longer changes
			return nil
		case !at.After(time.Now()) && (!stored.Before(at) || !s.Reached.Before(at)):
			return nil
		case waited > reachWait:
			last := stored
			if s.Reached.After(last) {
				last = s.Reached
			}
			return sqlerr.New(sqlerr.SnapshotTooOld, "changes until %s have not been captured yet",
				at.UTC().Format(time.RFC3339Nano)).
				WithDetail("The last time that capture has reached is %s.", last.UTC().Format(time.RFC3339Nano)).
				WithHint("Use an earlier AS OF time, or try again; foreshadow.capture_status shows how far capture is.")
		case waited > time.Second && !flushed:
			flushed = true
			g.flush(ctx)
		}
		g.limits.measureSoon()
	}
	return ctx.Err()
}

// flush makes the primary send the end of its WAL, which it may otherwise hold back for seconds.
func (g *Ingest) flush(ctx context.Context) {
	if err := g.o.Source.Flush(ctx); err != nil {
		g.o.Log.Debug("could not flush the primary's WAL", "error", err)
	}
}

// CatchUp waits up to partitionWait for the shadow to apply the primary's current catalog.
func (g *Ingest) CatchUp(ctx context.Context) error {
	current, end := g.awaitPoll(), time.Now().Add(partitionWait)
	for !current() && g.Status().State != stopped && time.Now().Before(end) {
		if !pace.Sleep(ctx, partitionPoll) {
			return ctx.Err()
		}
	}
	return nil
}

// awaitPoll returns a function that reports whether the shadow has a catalog that was read after this call.
func (g *Ingest) awaitPoll() (current func() bool) {
	before := g.current.Load()
	return func() bool { return g.current.Load() > before+1 } // the first poll to finish may have begun earlier
}

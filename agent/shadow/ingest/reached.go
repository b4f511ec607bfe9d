package ingest

import (
	"context"
	"time"

	"foreshadow/sql/sqlerr"
)

// reachWait is how long a reader waits for the recent past.
const reachWait = 5 * time.Second

// Reached waits until everything is here that the primary had committed by a time, and refuses a time that capture does
// not reach soon: what is asked for again must not change. The future is refused by others.
func (g *Ingest) Reached(ctx context.Context, at time.Time) error {
	began, pause, flushed := time.Now(), 20*time.Millisecond, false
	for ; ; pause = min(2*pause, 250*time.Millisecond) {
		s, stored := g.Status(), g.o.Store.Stored()
		switch waited := time.Since(began); {
		case s.State == stopped || at.After(began.Add(reachWait)): // a database that was left changes no more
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
				WithHint("Use an earlier AS OF time, or try again; foreshadow.capture_status shows the progress of capture.")
		case waited > time.Second && !flushed:
			flushed = true
			g.flush(ctx)
		}
		g.limits.measureSoon()
		if err := sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// flush has the primary send the end of its log, which it may hold back for seconds.
func (g *Ingest) flush(ctx context.Context) {
	if err := g.o.Source.Flush(ctx); err != nil {
		g.o.Log.Debug("the end of the primary's log could not be flushed", "error", err)
	}
}

// CatchUp waits until the shadow has the primary's catalog of now, for as long as a reader waits for a new partition.
func (g *Ingest) CatchUp(ctx context.Context) error {
	current, end := g.lookAgain(), time.Now().Add(partitionWait)
	for !current() && g.Status().State != stopped && time.Now().Before(end) {
		if err := sleep(ctx, partitionPoll); err != nil {
			return err
		}
	}
	return nil
}

// lookAgain returns a function that says whether the shadow has a catalog that was read after this call.
func (g *Ingest) lookAgain() (current func() bool) {
	before := g.current.Load()
	return func() bool { return g.current.Load() > before+1 } // the first look that ends may have begun before
}

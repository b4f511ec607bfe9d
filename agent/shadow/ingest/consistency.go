package ingest

import (
	"context"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Received returns the LSN up to which the stream is stored.
func (g *Ingest) Received() history.LSN { return g.progress.now().Received }

// WaitConsistent waits until tables that are read together show the same point in time. A newly copied table is ahead until the
// stream has passed its snapshot. from is the value of Received before the tables' sources were requested. again is
// true if they must be requested again.
func (g *Ingest) WaitConsistent(ctx context.Context, tables []uint32, from history.LSN) (again bool, err error) {
	name, until := g.o.Store.Ahead(tables, from)
	if name == "" {
		return false, nil
	}
	for began, flushed := time.Now(), false; g.Received() < until; {
		switch waited := time.Since(began); {
		case g.Status().State == stopped:
			return false, nil // a stopped database no longer changes
		case waited > partitionWait:
			return false, sqlerr.New(sqlerr.ObjectNotInState, "table %s has just been copied, and is ahead of the others", name).
				WithHint("Try again; foreshadow.capture_status shows how far capture is.")
		case waited > time.Second && !flushed:
			flushed = true
			g.flush(ctx)
		}
		if !pace.Sleep(ctx, readDelay) {
			return false, ctx.Err()
		}
	}
	return true, nil
}

package ingest

import (
	"context"
	"slices"
	"time"

	"foreshadow/agent/capture"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Complete waits until the shadow has the tables that the primary has now, as of one point in time, for who needs all of
// them. It refuses while one is still being copied. Tables that are not captured stay out, and so do those outside the log that
// take too long to read.
func (g *Ingest) Complete(ctx context.Context) error {
	now, err := g.awaitCopies(ctx)
	if err != nil {
		return err
	}
	readable := g.readable()
	first, cancel := context.WithTimeout(ctx, partitionWait)
	defer cancel()
	for _, oid := range g.unstreamed.oids() {
		if readable[oid] {
			g.Renew(ctx, oid)
		} else {
			g.unstreamed.forQuery(first, oid)
		}
	}
	at, _, err := g.o.Store.Position(ctx)
	if err != nil || now == 0 {
		return err
	}
	within, cancel := context.WithTimeout(ctx, partitionWait)
	defer cancel()
	defer time.AfterFunc(time.Second, func() { g.flush(within) }).Stop()
	if err := g.unstreamed.waitForStream(within, max(now, at, g.o.Store.Copied())); err != nil {
		return ctx.Err() // capture is behind, which its status shows
	}
	return nil
}

// awaitCopies waits for the tables in the primary's catalog, and returns the position of that; 0 if the primary is not followed
// or does not answer. The catalog is read each time, as a table may be dropped before it is copied.
func (g *Ingest) awaitCopies(ctx context.Context) (history.LSN, error) {
	for end := time.Now().Add(partitionWait); ; {
		if state := g.Status().State; state == stopped || state == "retrying" {
			return 0, nil
		}
		began := time.Now()
		within, cancel := context.WithTimeout(ctx, partitionWait)
		cat, err := g.o.Source.Catalog(within)
		if cancel(); err != nil {
			return 0, ctx.Err()
		}
		t := g.awaited(&cat)
		if t == nil {
			return cat.LSN, nil
		}
		if time.Now().After(end) {
			return 0, sqlerr.New(sqlerr.ObjectNotInState, "table %s is being copied from the primary", fullName(&t.Relation)).
				WithHint("Try again when foreshadow.operations shows the copy as done.")
		}
		if err := sleep(ctx, max(4*time.Since(began), 4*partitionPoll)); err != nil {
			return 0, err
		}
	}
}

// awaited returns a table of a catalog that is still to be copied or, if it is outside the log, to be noticed.
func (g *Ingest) awaited(cat *capture.Catalog) *capture.Table {
	readable, skipped, noticed := g.readable(), g.tables.skipped(), g.unstreamed.oids()
	for _, t := range slices.Concat(cat.Tables, cat.Unlogged) {
		oid := t.Relation.OID
		_, listed := slices.BinarySearch(noticed, oid)
		if t.Readable && !readable[oid] && !skipped[oid] && (t.Logged || !listed) {
			return &t
		}
	}
	return nil
}

// readable are the tables of which the shadow has the rows.
func (g *Ingest) readable() map[uint32]bool {
	oids := map[uint32]bool{}
	for _, r := range g.o.Store.Readable() {
		oids[r.OID] = true
	}
	return oids
}

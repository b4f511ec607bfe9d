package ingest

import (
	"context"
	"slices"
	"time"

	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

// WaitForAllTables waits until the shadow has all of the primary's current tables. After a timeout, it returns the captured
// tables that are still missing. It does not wait if capture is not running.
func (g *Ingest) WaitForAllTables(ctx context.Context) (lacking []change.Relation, err error) {
	tables, err := g.complete(ctx)
	for _, t := range tables {
		lacking = append(lacking, t.Relation)
	}
	return lacking, err
}

// complete returns the logged tables first.
func (g *Ingest) complete(ctx context.Context) (lacking []capture.Table, err error) {
	cat, err := g.awaitCopies(ctx)
	if err != nil {
		return nil, err
	}
	first, cancel := context.WithTimeout(ctx, partitionWait)
	defer cancel()
	for _, t := range g.lacking(cat.Unlogged) {
		g.unstreamed.forQuery(first, t.Relation.OID)
	}
	for _, oid := range g.unstreamed.oids() {
		g.Renew(ctx, oid)
	}
	at, _, err := g.o.Store.Position(ctx)
	if err != nil {
		return nil, err
	}
	if g.Status().State == "streaming" { // on timeout, the status shows the lag
		within, cancel := context.WithTimeout(ctx, partitionWait)
		defer cancel()
		defer time.AfterFunc(time.Second, func() { g.flush(within) }).Stop()
		_ = g.unstreamed.waitForStream(within, max(cat.LSN, at, g.o.Store.Copied()))
	}
	return g.lacking(slices.Concat(cat.Tables, cat.Unlogged)), ctx.Err()
}

// Copied is like WaitForAllTables, but fails if a table still has to be copied.
func (g *Ingest) Copied(ctx context.Context) error {
	lacking, err := g.complete(ctx)
	if err != nil {
		return err
	}
	const hint = "Try again when foreshadow.operations shows the copy as done."
	if len(lacking) > 0 && lacking[0].Logged {
		return sqlerr.New(sqlerr.ObjectNotInState, "table %s is being copied from the primary", fullName(&lacking[0].Relation)).
			WithHint(hint)
	}
	if !g.isReady() {
		return sqlerr.New(sqlerr.ObjectNotInState, "the database is being copied from the primary").WithHint(hint)
	}
	return nil
}

// awaitCopies waits until the shadow has applied the primary's current catalog and copied its tables. It returns that
// catalog, or an empty one if capture is not running or the primary does not respond.
func (g *Ingest) awaitCopies(ctx context.Context) (capture.Catalog, error) {
	current, end := g.awaitPoll(), time.Now().Add(partitionWait)
	for pause := time.Duration(0); pace.Sleep(ctx, pause); {
		state, late := g.Status().State, time.Now().After(end)
		if state == stopped || state == "retrying" {
			break
		}
		late, pause = late || state == "paused", partitionPoll
		if !late && (state != "streaming" || !current()) {
			continue
		}
		began := time.Now()
		within, cancel := context.WithTimeout(ctx, partitionWait)
		cat, err := g.o.Source.Catalog(within) // reread, because a table may be dropped before it is copied
		if cancel(); err != nil {
			break
		}
		if late || len(g.lacking(cat.Tables)) == 0 {
			return cat, nil
		}
		pause = 4 * max(pause, time.Since(began))
	}
	return capture.Catalog{}, ctx.Err()
}

// lacking returns the captured tables whose rows are not in the shadow.
func (g *Ingest) lacking(tables []capture.Table) []capture.Table {
	has, skipped := map[uint32]bool{}, g.tables.skipped()
	for _, r := range g.o.Store.Readable() {
		has[r.OID] = true
	}
	return slices.DeleteFunc(slices.Clone(tables), func(t capture.Table) bool {
		return has[t.Relation.OID] || skipped[t.Relation.OID] || !t.Readable
	})
}

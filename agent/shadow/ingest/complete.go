package ingest

import (
	"context"
	"slices"
	"time"

	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/sqlerr"
)

// Complete waits until the shadow has the primary's tables as they are now, for who needs all of them. It returns those that
// it still lacks after a while, but for those that are not captured. If the primary is not followed, it does not wait.
func (g *Ingest) Complete(ctx context.Context) (lacking []change.Relation, err error) {
	tables, err := g.complete(ctx)
	for _, t := range tables {
		lacking = append(lacking, t.Relation)
	}
	return lacking, err
}

// complete returns the tables in the log first.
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
	if g.Status().State == "streaming" { // if it stays behind, its status shows that
		within, cancel := context.WithTimeout(ctx, partitionWait)
		defer cancel()
		defer time.AfterFunc(time.Second, func() { g.flush(within) }).Stop()
		_ = g.unstreamed.waitForStream(within, max(cat.LSN, at, g.o.Store.Copied()))
	}
	return g.lacking(slices.Concat(cat.Tables, cat.Unlogged)), ctx.Err()
}

// Copied is Complete that refuses while a table is still to be copied.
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

// awaitCopies waits until the shadow has followed the primary's catalog of now and copied its tables. It returns that
// catalog, or an empty one if the primary is not followed or does not answer.
func (g *Ingest) awaitCopies(ctx context.Context) (capture.Catalog, error) {
	current, end := g.lookAgain(), time.Now().Add(partitionWait)
	for pause := time.Duration(0); sleep(ctx, pause) == nil; {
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
		cat, err := g.o.Source.Catalog(within) // each time, as a table may be dropped before it is copied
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

// lacking are those of some tables that are captured, and whose rows the shadow does not have.
func (g *Ingest) lacking(tables []capture.Table) []capture.Table {
	has, skipped := map[uint32]bool{}, g.tables.skipped()
	for _, r := range g.o.Store.Readable() {
		has[r.OID] = true
	}
	return slices.DeleteFunc(slices.Clone(tables), func(t capture.Table) bool {
		return has[t.Relation.OID] || skipped[t.Relation.OID] || !t.Readable
	})
}

package ingest

import (
	"context"
	"sync"
	"time"

	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/table"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// partitions tells readers whether the shadow has all partitions and child tables of the primary.
type partitions struct {
	o        *Options
	progress *progress

	mu     sync.Mutex
	stored inheritance
}

// inheritance describes the partitions and child tables that the shadow has stored. Only knownUntil is mutable.
type inheritance struct {
	fingerprints map[uint32]string       // from the stored catalog
	knownUntil   map[uint32]history.LSN  // per table, the LSN up to which the primary is known to agree
	missing      map[uint32]missingTable // per ancestor, one missing descendant
}

type missingTable struct {
	name    string
	copying bool
}

// store records the tables' parents in the shadow, and returns the tables that must be copied.
func (p *partitions) store(ctx context.Context, cat capture.Catalog, skip map[uint32]bool) (unsynced []uint32,
	err error) {
	st, err := p.o.Store.State(ctx)
	if err != nil {
		return nil, err
	}

	parents := make(map[uint32][]uint32, len(cat.Tables))
	missing := map[uint32]missingTable{}
	for i := range cat.Tables {
		t := &cat.Tables[i]
		captured := !skip[t.Relation.OID]
		if captured {
			parents[t.Relation.OID] = t.Parents
			if st.Tables[t.Relation.OID].Synced {
				continue
			}
			unsynced = append(unsynced, t.Relation.OID)
		}
		for _, parent := range t.Parents {
			missing[parent] = missingTable{name: fullName(&t.Relation), copying: captured}
		}
	}

	for i := range cat.Unlogged {
		if t := &cat.Unlogged[i]; st.Tables[t.Relation.OID].Unlogged {
			parents[t.Relation.OID] = t.Parents
		}
	}

	now, same := table.Mark{LSN: cat.LSN, Time: cat.Time}, table.Mark{LSN: cat.UnchangedLSN, Time: cat.UnchangedTime}
	if err := p.o.Store.Partitioned(ctx, cat.Partitioned, now, same); err != nil {
		return nil, err
	}
	if err := p.o.Store.Place(ctx, parents, now, same); err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stored = inheritance{fingerprints: cat.Inherits, knownUntil: map[uint32]history.LSN{}, missing: missing}
	return unsynced, nil
}

// Limits of how long a reader waits for a new partition.
const (
	partitionWait    = 15 * time.Second
	partitionPoll    = 50 * time.Millisecond
	partitionTimeout = 2 * time.Second // for the primary's response
)

// WaitForPartitions waits until the shadow has every partition and child of these tables as of the last visible commit. If waited
// is true, anything read before the call must be read again.
func (g *Ingest) WaitForPartitions(ctx context.Context, tables []uint32) (waited bool, err error) {
	for deadline := time.Now().Add(partitionWait); ; waited = true {
		known, gone := g.partitions.lacks(ctx, tables)
		switch {
		case known && gone == missingTable{}:
			return waited, nil
		case known && !gone.copying:
			return waited, sqlerr.New(sqlerr.FeatureNotSupported, "partition or child table %s is not captured",
				gone.name).
				WithHint("foreshadow.capture_status says why. Query the other partitions by name.")
		case time.Now().Before(deadline):
		case known:
			return waited, sqlerr.New(sqlerr.ObjectNotInState,
				"partition or child table %s is being copied from the primary", gone.name).
				WithHint("Try again when foreshadow.operations shows the copy as done, or query the other " +
					"partitions by name.")
		default:
			return waited, sqlerr.New(sqlerr.ObjectNotInState,
				"partitions or child tables were changed on the primary and are not captured yet").
				WithHint("Try again; foreshadow.capture_status shows how far capture is.")
		}
		if !pace.Sleep(ctx, partitionPoll) {
			return waited, ctx.Err()
		}
	}
}

// lacks checks the tables' partitions and children as of the last visible commit. known is false if they have changed
// on the primary since the shadow stored them. gone is one that the shadow lacks.
func (p *partitions) lacks(ctx context.Context, tables []uint32) (known bool, gone missingTable) {
	shown := p.o.Store.VisibleLSN()
	p.mu.Lock()
	f := p.stored
	var asked []uint32
	for _, oid := range tables {
		if shown > f.knownUntil[oid] {
			asked = append(asked, oid)
		}
	}
	p.mu.Unlock()
	if len(asked) > 0 && !p.unchanged(ctx, &f, asked, shown) {
		return false, gone
	}
	for _, oid := range tables {
		if a, missing := f.missing[oid]; missing {
			return true, a
		}
	}
	return true, gone
}

// unchanged asks the primary whether these tables still have the partitions and children that the shadow knows. If the
// primary does not respond, they are assumed current, unless new commits arrived in the meantime: the primary is then
// only slow or out of connections.
func (p *partitions) unchanged(ctx context.Context, f *inheritance, tables []uint32, shown history.LSN) bool {
	before := p.progress.now()
	within, cancel := context.WithTimeout(ctx, partitionTimeout)
	defer cancel()

	now, err := p.o.Source.Inheritance(within, tables)
	if err != nil {
		if before.State != Stopped {
			<-within.Done()
		}
		if p.progress.now().Received != before.Received {
			return false
		}
		now = capture.Inheritance{Fingerprints: f.fingerprints, LSN: shown}
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for _, oid := range tables {
		if now.Fingerprints[oid] != f.fingerprints[oid] {
			return false
		}
		if p.stored.fingerprints[oid] == now.Fingerprints[oid] {
			p.stored.knownUntil[oid] = max(p.stored.knownUntil[oid], now.LSN)
		}
	}
	return true
}

// WaitForTable waits up to partitionWait for a new table to be copied. It returns false immediately during the initial copy
// or if the table is dropped or not captured, and soon if the table is not in the catalog.
func (g *Ingest) WaitForTable(ctx context.Context, oid uint32) bool {
	if !g.isReady() || g.Status().Refused {
		return false
	}
	looked := g.awaitPoll()
	for asked := time.Now(); time.Since(asked) < partitionWait; {
		skip, current := g.tables.skipped()[oid], looked() && !g.background.has(oid)
		st, err := g.o.Store.State(ctx)
		t := st.Tables[oid]
		switch {
		case err != nil || skip || t.Dropped:
			return false
		case t.Synced:
			return true
		case current, // a copy would have begun
			g.Status().State == Stopped, !pace.Sleep(ctx, partitionPoll):
			return false
		}
	}
	return false
}

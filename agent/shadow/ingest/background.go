package ingest

import (
	"context"
	"errors"
	"slices"
	"sync"

	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
)

const (
	// maxOutdated is how often a copy may start over before the stream waits for it, which guarantees that it ends.
	maxOutdated = 3
	// maxCopies is how often one session copies a table. The cause may be a definition that its stream has cached.
	maxCopies = 2
	// maxStreamFailures is how many failed sessions in a row the copies outlive. They hold snapshots on the primary.
	maxStreamFailures = 2
)

// background tracks the copies that run beside the stream. They outlive sessions. loadTables commits the finished
// ones, because its catalog is newer than every stored change.
type background struct {
	// Only Run uses these fields.
	workers sync.WaitGroup
	ctx     context.Context
	cancel  context.CancelFunc

	mu       sync.Mutex
	running  map[uint32]*capture.Table // includes the finished ones
	finished []exported
	outdated map[uint32]int // how often each table's copy has started over
	due      bool           // a copy has ended since the last commit
	err      error
}

// exported is a copy that only has to be committed.
type exported struct {
	*job
	by *copier
}

// copyBesideStream copies the small tables at once and starts the other copies. It returns the tables for which the
// stream has to wait.
func (g *Ingest) copyBesideStream(ctx context.Context, todo []*capture.Table) (blocking []*capture.Table, err error) {
	b := g.background
	for _, t := range todo {
		oid := t.Relation.OID
		g.copied[oid]++
		if g.connected && (g.copied[oid] > maxCopies || b.mustBlock(oid)) {
			return nil, errRestart
		}
	}

	c := g.newCopier(0)
	c.todo = c.divide(todo)
	for _, group := range c.small {
		if err := c.copySmall(ctx, group); err != nil {
			return nil, err
		}
	}

	return b.start(ctx, c.todo, func(ctx context.Context, tables []*capture.Table) error {
		_, err := g.copyAll(ctx, tables, nil, b)
		return err
	}), nil
}

// start runs copyAll in a goroutine, and returns the tables that it left out because of maxOutdated.
func (b *background) start(ctx context.Context, tables []*capture.Table,
	copyAll func(context.Context, []*capture.Table) error) (left []*capture.Table) {
	b.mu.Lock()
	defer b.mu.Unlock()

	var started []*capture.Table
	for _, t := range tables {
		if oid := t.Relation.OID; b.outdated[oid] < maxOutdated {
			b.running[oid] = t
			started = append(started, t)
		} else {
			delete(b.outdated, oid)
			left = append(left, t)
		}
	}

	if b.ctx == nil {
		b.ctx, b.cancel = context.WithCancel(context.WithoutCancel(ctx))
	}
	b.workers.Go(func() { b.end(started, copyAll(b.ctx, started)) })
	return left
}

// end hands the tables that were not finished back to loadTables.
func (b *background) end(tables []*capture.Table, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.err = errors.Join(b.err, err)
	for _, t := range tables {
		if b.running[t.Relation.OID] == t && !slices.ContainsFunc(b.finished, func(x exported) bool { return x.t == t }) {
			delete(b.running, t.Relation.OID)
			b.due = true
		}
	}
}

func (b *background) startOver(t *capture.Table) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.running, t.Relation.OID)
	b.outdated[t.Relation.OID]++
	b.due = true
}

func (b *background) add(x exported) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.finished = append(b.finished, x)
	b.due = true
}

func (b *background) has(oid uint32) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.running[oid] != nil
}

func (b *background) mustBlock(oid uint32) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.outdated[oid] >= maxOutdated
}

func (b *background) isDue() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.due
}

// commit commits the finished copies of the tables that were not altered since, and returns the errors of all copies.
func (b *background) commit(ctx context.Context, cat capture.Catalog) error {
	b.mu.Lock()
	finished, err := b.finished, b.err
	b.due, b.err = false, nil
	b.mu.Unlock()

	for _, x := range finished {
		oid := x.t.Relation.OID
		i := slices.IndexFunc(cat.Tables, func(t capture.Table) bool { return t.Relation.OID == oid })
		if i >= 0 && isUnaltered(&x.load.Relation, &cat.Tables[i].Relation) {
			err = errors.Join(err, x.by.commit(ctx, x.job))
		} else {
			x.load.Discard()
			err = errors.Join(err, x.by.handleError(x.t, shadow.ErrOutdated))
		}

		b.mu.Lock()
		if b.running[oid] != nil { // it does not start over
			delete(b.outdated, oid)
		}
		delete(b.running, oid)
		b.finished = b.finished[1:]
		b.mu.Unlock()
	}
	return err
}

// stop interrupts all copies. No transaction may be open in the shadow, because they could be waiting for its end.
func (b *background) stop() {
	if b.ctx == nil {
		return
	}
	b.cancel()
	b.workers.Wait()
	b.ctx = nil

	b.mu.Lock()
	defer b.mu.Unlock()
	for _, x := range b.finished {
		x.load.Discard()
	}
	clear(b.running)
	b.finished = nil
	b.due = false
	b.err = nil
}

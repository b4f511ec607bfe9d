package seed

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/orchestrator/build/dataset"
	"foreshadow/agent/postgres/restore"
)

// indexer creates the indexes and keys of completed tables while other tables still grow. It handles only indexes that
// call no user-defined functions. Failures, such as a key that new rows violate, are left for validate.
type indexer struct {
	searchPath string
	entries    map[*dataset.Table][]restore.Entry
	queue      chan *dataset.Table
	complete   func()             // closes the queue
	cancel     context.CancelFunc // nil before start
	worker     errgroup.Group

	mu   sync.Mutex
	made map[restore.Entry]bool
}

func newIndexer(searchPath string, sh *dataset.Schema) *indexer {
	x := &indexer{searchPath: searchPath, entries: map[*dataset.Table][]restore.Entry{},
		queue: make(chan *dataset.Table, len(sh.Tables)), made: map[restore.Entry]bool{}}
	x.complete = sync.OnceFunc(func() { close(x.queue) })
	heads := map[string]*dataset.Table{}
	for _, t := range sh.Tables {
		for _, head := range t.Indexes {
			heads[head] = t
		}
	}

	for _, e := range sh.Post {
		if t := heads[e.Head()]; t != nil {
			x.entries[t] = append(x.entries[t], e)
		}
	}
	return x
}

// add queues a completed table. One with excluded columns is left to validate, because its rows will be rewritten.
func (x *indexer) add(t *dataset.Table) {
	if !t.HasExcluded {
		x.queue <- t
	}
}

// start uses db in the background, until finish or stop returns.
func (x *indexer) start(ctx context.Context, db *dataset.Session) {
	ctx, x.cancel = context.WithCancel(ctx)
	x.worker.Go(func() error { return x.work(ctx, db, func(restore.Entry) {}) })
}

func (x *indexer) work(ctx context.Context, db *dataset.Session, each func(restore.Entry)) error {
	r := restore.Run{Conn: db.Admin.PgConn(), Ordinary: db.PgConn(), SearchPath: x.searchPath, Each: each}
	for t := range x.queue {
		for _, e := range x.entries[t] {
			failed, err := r.Do(ctx, []restore.Entry{e})
			if err != nil {
				return fmt.Errorf("create indexes of %s: %w", t.Label(), err)
			}
			db.Progress.Done.Add(t.Rows + t.NewRows)
			x.mu.Lock()
			x.made[e] = len(failed) == 0
			x.mu.Unlock()
		}
		if t.Rows+t.NewRows < bulkRows {
			continue
		}
		// This lets foreign key validation use index-only scans.
		if _, err := db.Admin.Exec(ctx, "VACUUM (FREEZE) "+t.Ident()); err != nil {
			return fmt.Errorf("vacuum %s: %w", t.Label(), err)
		}
	}
	return nil
}

// finish works on the remaining tables and waits for the worker. Afterward, made marks the completed entries.
func (x *indexer) finish(ctx context.Context, db *dataset.Session) error {
	x.complete()
	err := x.work(ctx, db, func(e restore.Entry) { db.Progress.Step("indexes and constraints", e.Title()) })
	if err != nil {
		return err // stop ends the worker
	}
	return x.worker.Wait()
}

func (x *indexer) stop() {
	if x.cancel != nil {
		x.cancel()
		x.complete()
		_ = x.worker.Wait()
	}
}

package seed

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/postgres/restore"
)

// indexer creates the indexes and keys of completed tables while other tables still grow. It handles only indexes that
// call no user-defined functions. Failures, such as a key that new rows violate, are left for validate.
type indexer struct {
	opts     Options
	progress *progress
	entries  map[*table][]restore.Entry
	queue    chan *table
	complete func()             // closes the queue
	cancel   context.CancelFunc // nil before start
	worker   errgroup.Group

	mu   sync.Mutex
	made map[restore.Entry]bool
}

func newIndexer(o Options, sh *shape, work *progress) *indexer {
	x := &indexer{opts: o, progress: work, entries: map[*table][]restore.Entry{},
		queue: make(chan *table, len(sh.tables)), made: map[restore.Entry]bool{}}
	x.complete = sync.OnceFunc(func() { close(x.queue) })
	heads := map[string]*table{}
	for _, t := range sh.tables {
		for _, head := range t.indexes {
			heads[head] = t
		}
	}
	for _, e := range sh.post {
		if t := heads[e.Head()]; t != nil {
			x.entries[t] = append(x.entries[t], e)
		}
	}
	return x
}

// start uses db in the background, until finish or stop returns.
func (x *indexer) start(ctx context.Context, db *session) {
	ctx, x.cancel = context.WithCancel(ctx)
	x.worker.Go(func() error { return x.work(ctx, db, func(restore.Entry) {}) })
}

func (x *indexer) work(ctx context.Context, db *session, each func(restore.Entry)) error {
	r := restore.Run{Conn: db.admin.PgConn(), Ordinary: db.PgConn(), SearchPath: x.opts.SearchPath, Each: each}
	for t := range x.queue {
		for _, e := range x.entries[t] {
			failed, err := r.Do(ctx, []restore.Entry{e})
			if err != nil {
				return fmt.Errorf("create indexes of %s: %w", t.label(), err)
			}
			x.progress.done.Add(t.n + t.m)
			x.mu.Lock()
			x.made[e] = len(failed) == 0
			x.mu.Unlock()
		}
		if t.n+t.m < bulkRows {
			continue
		}
		// This lets foreign key validation use index-only scans.
		if _, err := db.admin.Exec(ctx, "VACUUM (FREEZE) "+t.ident()); err != nil {
			return fmt.Errorf("vacuum %s: %w", t.label(), err)
		}
	}
	return nil
}

// finish works on the remaining tables and waits for the worker. Afterward, made marks the completed entries.
func (x *indexer) finish(ctx context.Context, db *session) error {
	x.complete()
	err := x.work(ctx, db, func(e restore.Entry) { x.progress.step("indexes and constraints", e.Title()) })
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

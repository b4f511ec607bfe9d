package seed

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/postgres/restore"
)

// runParallel runs n independent jobs, in order, on the build's session and one additional session. After an error, no
// new job starts and the running one is canceled.
func (f *finisher) runParallel(ctx context.Context, n int, do func(ctx context.Context, db *session, job int) error) error {
	var begun atomic.Int64
	working, ctx := errgroup.WithContext(ctx)
	work := func(db *session) error {
		for job := int(begun.Add(1)) - 1; job < n; job = int(begun.Add(1)) - 1 {
			if err := do(ctx, db, job); err != nil {
				return err
			}
		}
		return nil
	}
	if n > 1 {
		working.Go(func() error {
			beside, err := connect(ctx, f.opts.Server, f.opts.Database)
			if err != nil {
				return err
			}
			defer beside.close(ctx)
			// Planning a query can run index functions, which may depend on search_path.
			if err := restore.SetSearchPath(ctx, beside.PgConn(), f.opts.SearchPath); err != nil {
				return err
			}
			return work(beside)
		})
	}
	working.Go(func() error { return work(f.db) })
	return working.Wait()
}

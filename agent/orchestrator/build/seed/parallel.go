package seed

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// job is one of several pieces of work, identified by its number. It must use only the given session and report.
type job func(ctx context.Context, db *session, report *Report, number int) error

// runParallel starts n jobs in order, on the session and its partner. The jobs' remarks are added to the report in that
// order too. After an error, no new job starts and the running one is canceled.
func (s *session) runParallel(ctx context.Context, report *Report, n int, do job) error {
	var begun atomic.Int64
	remarks := make([]Report, n)
	working, ctx := errgroup.WithContext(ctx)
	for _, db := range []*session{s, s.partner} {
		working.Go(func() error {
			for number := int(begun.Add(1)) - 1; number < n; number = int(begun.Add(1)) - 1 {
				if err := do(ctx, db, &remarks[number], number); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err := working.Wait()

	for _, r := range remarks {
		report.Rows = append(report.Rows, r.Rows...)
	}
	return err
}

// eachTable runs a job for each table, in parallel, but keeps the order of any two tables of which one references the
// other. The result is therefore repeatable if a job changes only its table, and reads only that table and its parents.
func (s *session) eachTable(ctx context.Context, report *Report, tables []*table, do job) error {
	numbers := make(map[*table]int, len(tables))
	finished := make([]chan struct{}, len(tables))
	for i, t := range tables {
		numbers[t], finished[i] = i, make(chan struct{})
	}

	predecessors := make([][]int, len(tables))
	for child, t := range tables {
		for _, f := range t.fks {
			if parent, ok := numbers[f.parent]; ok && parent != child {
				later := max(child, parent)
				predecessors[later] = append(predecessors[later], min(child, parent))
			}
		}
	}

	return s.runParallel(ctx, report, len(tables), func(ctx context.Context, db *session, report *Report, i int) error {
		for _, earlier := range predecessors[i] {
			select {
			case <-finished[earlier]:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err := do(ctx, db, report, i); err != nil {
			return err
		}
		close(finished[i])
		return nil
	})
}

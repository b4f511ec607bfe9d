package dataset

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/orchestrator/build/fidelity"
)

// Job is one of several pieces of work, identified by its number. It must use only the given session.
type Job func(ctx context.Context, db *Session, number int) error

// RunParallel starts n jobs in order, on the session and its partner. The jobs' remarks are added to the report in that
// order too. After an error, no new job starts and the running one is canceled.
func (s *Session) RunParallel(ctx context.Context, n int, do Job) error {
	var begun atomic.Int64
	remarks := make([]fidelity.Report, n)
	working, ctx := errgroup.WithContext(ctx)
	for _, db := range []*Session{s, s.Partner} {
		working.Go(func() error {
			for number := int(begun.Add(1)) - 1; number < n; number = int(begun.Add(1)) - 1 {
				own := *db
				own.Report = &remarks[number]
				if err := do(ctx, &own, number); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err := working.Wait()

	for _, r := range remarks {
		s.Report.Rows = append(s.Report.Rows, r.Rows...)
		s.Report.Differences = append(s.Report.Differences, r.Differences...)
	}
	return err
}

// EachTable runs a job for each table, in parallel, but keeps the order of any two tables of which one references the
// other. The result is therefore repeatable if a job changes only its table, and reads only that table and its parents.
func (s *Session) EachTable(ctx context.Context, tables []*Table, do Job) error {
	numbers := make(map[*Table]int, len(tables))
	finished := make([]chan struct{}, len(tables))
	for i, t := range tables {
		numbers[t] = i
		finished[i] = make(chan struct{})
	}

	predecessors := make([][]int, len(tables))
	for child, t := range tables {
		for _, f := range t.ForeignKeys {
			if parent, ok := numbers[f.Parent]; ok && parent != child {
				later := max(child, parent)
				predecessors[later] = append(predecessors[later], min(child, parent))
			}
		}
	}

	return s.RunParallel(ctx, len(tables), func(ctx context.Context, db *Session, i int) error {
		for _, earlier := range predecessors[i] {
			select {
			case <-finished[earlier]:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err := do(ctx, db, i); err != nil {
			return err
		}
		close(finished[i])
		return nil
	})
}

// RunSteps runs steps for a table until one fails.
func RunSteps[T any](ctx context.Context, t T, steps ...func(context.Context, T) error) error {
	for _, step := range steps {
		if err := step(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

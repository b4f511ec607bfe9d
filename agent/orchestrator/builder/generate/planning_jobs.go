package generate

import (
	"context"
	"fmt"

	"foreshadow/agent/orchestrator/builder/dataset"
)

// planningJobs returns the jobs that plan the new rows and the aging of tables, which must be ordered parents first. A plan
// waits for the plans and heirs of the parents. Models take as long, but need only the real rows, and so wait for nothing.
func (p *planner) planningJobs(tables []*table) (jobs []dataset.Job) {
	for _, t := range tables {
		unplanned := *t // planning changes t while the models are written
		var l *life

		replay := dataset.TableJob(t.Table, p.runner(t, func(ctx context.Context, p *planner, t *table) error {
			if t.NewRows == 0 {
				return nil
			}
			return dataset.RunSteps(ctx, t, p.planReplay, p.readSpans)
		}))

		models := dataset.Job{Writes: []any{t.heirsName}}
		models.Run = p.runner(&unplanned, func(ctx context.Context, p *planner, t *table) (err error) {
			l, err = p.findModels(ctx, t)
			return err
		})

		heirs := dataset.TableJob(t.Table, p.runner(t, func(ctx context.Context, p *planner, t *table) error {
			defer p.db.Progress.Advance("plan", t.Label(), t.Work(dataset.Planning))
			defer t.recordAgedColumns()
			if l == nil {
				return nil
			}
			if err := p.db.Tolerate(t, p.planAging(ctx, t, *l)); err != nil {
				return fmt.Errorf("plan the aging of rows: %w", err)
			}
			return nil
		}))
		heirs.Reads = append(heirs.Reads, t.heirsName)

		jobs = append(jobs, replay, models, heirs)
	}
	return jobs
}

// runner returns the function of a job that runs a step for one table.
func (p *planner) runner(t *table, step planningStep) func(context.Context, *dataset.Session) error {
	return func(ctx context.Context, db *dataset.Session) error { return p.jobFor([]*table{t}, step)(ctx, db, 0) }
}

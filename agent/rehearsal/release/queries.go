package release

import (
	"context"

	"foreshadow/agent/rehearsal/queries"
	"foreshadow/agent/rehearsal/release/judge"
)

// judgeNewStatements measures the parameters queries and statements_after on the changed copy.
func judgeNewStatements(ctx context.Context, t *measurement) error {
	file := t.options.queries
	for _, s := range t.options.after {
		file.Statements = append(file.Statements, queries.Statement{SQL: s.Text, Rate: s.Rate})
	}
	if len(file.Statements) == 0 {
		return nil
	}

	o, err := t.workload(ctx, t.candidate)
	if err != nil {
		return err
	}
	t.NewStatements, err = queries.Run(ctx, queries.Options{File: file, Production: t.Projection.Statements,
		Dismissed: t.Dismissed, Copy: t.candidate, Workload: o, Differences: t.Differences, RowsToday: t.readRowsToday,
		Step: t.step, LimitFor: judge.LimitForRate, NeedsIndexes: t.NeedsIndexes})
	return err
}

// readRowsToday returns nil if the instance is not of a future time, or if there is no forecast.
func (t *measurement) readRowsToday(ctx context.Context) map[string]float64 {
	if t.source.Predictor == nil || !t.candidate.Horizon.After(t.runner.Now()) {
		return nil
	}
	state, err := t.source.Predictor.PredictedState(ctx, t.candidate.Horizon)
	if err != nil {
		return nil
	}

	rows := map[string]float64{}
	for _, volume := range state.ProjectedDataVolume {
		rows[volume.Relation] = volume.RowsNow
	}
	return rows
}

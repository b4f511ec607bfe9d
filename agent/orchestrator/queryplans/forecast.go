package queryplans

import (
	"context"
	"errors"
	"strconv"
	"time"

	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// predict looks up a source and forecasts its state.
func (e *Examiner) predict(ctx context.Context, name string, at time.Time) (
	s plan.Source, state forecast.PredictedState, err error) {
	if s, err = e.Sources(name); err != nil {
		return s, state, err
	}
	state, err = s.Predictor.PredictedState(ctx, at)
	return s, state, err
}

// statements returns the statements of the forecast load, with their average rate and their share of execution time.
func statements(state forecast.PredictedState) []planonly.Statement {
	var out []planonly.Statement
	at := map[string]int{}
	hours := map[string]float64{}
	total := 0.0
	for _, q := range state.AnticipatedQueryLoad {
		if q.Query == series.OwnStatement {
			continue
		}
		total += q.MsPerSec.P50
		id, err := strconv.ParseInt(q.Fingerprint, 10, 64)
		if err != nil { // the aggregate of all other statements
			continue
		}
		i, ok := at[q.Fingerprint]
		if !ok {
			i = len(out)
			at[q.Fingerprint] = i
			out = append(out, planonly.Statement{Text: q.Query, QueryID: id, Rows: q.RowsPerCall, Blocks: q.BlocksPerCall})
		}
		hours[q.Fingerprint]++
		out[i].Rate += (q.CallsPerSec.P50 - out[i].Rate) / hours[q.Fingerprint]
		out[i].Share += q.MsPerSec.P50
	}

	for i := range out {
		out[i].Share /= max(total, 1e-9)
	}
	return out
}

// rowsOverTime returns a function that gives each table's row count at any time up to the instance's horizon. Any
// difference between the planned counts and the forecast in state is interpolated linearly, so the counts at the
// horizon equal the plan's.
func rowsOverTime(ctx context.Context, source plan.Source, c plan.InstanceConfig, state forecast.PredictedState,
	from time.Time) (rows func(time.Time) map[string]float64, failed *error) {
	failed = new(error)
	planned := map[string]int64{}
	for _, g := range c.DataSeed.Growth {
		planned[g.Relation] = g.Rows
	}

	last := plan.Growth(state, c.DataSeed.Quantile, true)
	return func(at time.Time) map[string]float64 {
		out := map[string]float64{}
		state, err := source.Predictor.PredictedState(ctx, at)
		if err != nil {
			*failed = errors.Join(*failed, err)
			return out
		}
		for _, g := range plan.Growth(state, c.DataSeed.Quantile, true) {
			out[g.Relation] = float64(g.Rows)
		}
		passed := float64(at.Sub(from)) / float64(c.Horizon.Sub(from))
		for _, g := range last {
			if rows, ok := planned[g.Relation]; ok {
				out[g.Relation] += passed * float64(rows-g.Rows)
			}
		}
		return out
	}, failed
}

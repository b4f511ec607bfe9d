package predict

import (
	"context"
	"time"

	"foreshadow/forecast"
	"foreshadow/sql/catalog"
	"foreshadow/sql/sqlerr"
)

const maxHorizon = catalog.MaxHorizon * day

// PredictedState returns the expected state of the primary at a future time, from the inputs of the last run. The
// load is that of the 24 hours before it. A time in the past or more than ten years ahead fails with 22023.
func (r *Runner) PredictedState(ctx context.Context, horizon time.Time) (state forecast.PredictedState, err error) {
	last, err := r.latest(ctx)
	if err != nil {
		return state, err
	}
	if err := checkHorizon(horizon.Sub(r.o.Clock())); err != nil {
		return state, err
	}
	in, ahead := last.in, max(horizon.Sub(last.in.samples.at), time.Minute)
	state = forecast.PredictedState{Horizon: horizon, AsOfLSN: in.lsn.String(), RunID: last.run.ID}
	if state.ProjectedDataVolume, err = in.volumes.ahead(ctx, ahead); err != nil {
		return state, err
	}
	if state.AnticipatedQueryLoad, err = in.loads.statements(last.run, horizon); err != nil {
		return state, err
	}
	for _, l := range last.run.Limits {
		if !l.P10.IsZero() && !l.P10.After(horizon) {
			state.RiskAssessment.Limits = append(state.RiskAssessment.Limits, l)
		}
	}
	state.SchemaChanges, state.RiskAssessment.Changes, err = r.changes(ctx, last, ahead)
	return state, err
}

func checkHorizon(ahead time.Duration) error {
	if ahead <= 0 {
		return sqlerr.New(sqlerr.InvalidParameterValue, "horizon must be in the future").
			WithHint("Give a positive interval, such as '90 days'.")
	}
	if ahead > maxHorizon {
		return sqlerr.New(sqlerr.InvalidParameterValue, "horizon is too far ahead").
			WithHint("The maximum is 3650 days.")
	}
	return nil
}

// LoadGrowth returns the expected load at the end of each day after from, relative to the coming week. The days extend
// to the later of to and the limit horizon. With less than three weeks of history, there are none.
func (r *Runner) LoadGrowth(ctx context.Context, to time.Time) (from time.Time, days []forecast.Quantiles, err error) {
	last, err := r.latest(ctx)
	if err != nil {
		return from, nil, err
	}
	in := last.in
	days, err = in.loads.growth(wholeDays(min(max(to.Sub(in.samples.at), in.p.LimitHorizon), maxHorizon)))
	return in.samples.at, days, err
}

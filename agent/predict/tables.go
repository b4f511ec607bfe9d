package predict

import (
	"context"
	"math"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/chart"
	"foreshadow/forecast/load"
	"foreshadow/sql/catalog"
	"foreshadow/sql/sqlerr"
)

// Tables implements the forecasting functions and views of schema foreshadow.
type Tables struct{ r *Runner }

// Tables returns the runner's results as tables.
func (r *Runner) Tables() Tables { return Tables{r} }

// Function calls a table function.
func (t Tables) Function(ctx context.Context, name string, args catalog.Args) ([][]any, error) {
	series, horizon := args.Texts["series"], args.Intervals["horizon"]
	switch name {
	case "predicted_state":
		return t.predictedState(ctx, horizon)
	case "forecast":
		return t.forecast(ctx, series, horizon, args.Numbers["level"])
	case "low_load_windows":
		return t.lowLoadWindows(ctx, series, args.Intervals["duration"])
	case "chart":
		return t.chart(ctx, series, horizon, int(args.Numbers["width"]), int(args.Numbers["height"]))
	}
	return nil, sqlerr.New(sqlerr.Internal, "function foreshadow.%s is not implemented", name)
}

// predictedState implements foreshadow.predicted_state(horizon). It returns each table's rows and bytes, now and at the
// horizon. For each likely schema change, it also returns the seconds for which clients would be blocked.
func (t Tables) predictedState(ctx context.Context, horizon time.Duration) (rows [][]any, err error) {
	if err := checkHorizon(horizon); err != nil {
		return nil, err
	}
	last, err := t.r.latest(ctx)
	if err != nil {
		return nil, err
	}
	ahead := t.r.o.Clock().Add(horizon).Sub(last.in.samples.at)
	if rows, err = last.in.volumes.stateRows(ctx, ahead); err != nil {
		return nil, err
	}
	_, risks, err := t.r.changes(ctx, last, ahead)
	if err != nil {
		return nil, err
	}
	for _, c := range risks {
		rows = append(rows, []any{c.Relation, c.What + "_seconds", nil, c.Hold.P10, c.Hold.P50, c.Hold.P90})
	}
	return rows, nil
}

// stateRows returns the table sizes for predicted_state, in whole rows and bytes. Rows that fit no partition's bounds are
// counted only in the partitioned table.
func (v *volumes) stateRows(ctx context.Context, ahead time.Duration) (rows [][]any, err error) {
	fans, err := v.forecast(ctx, wholeDays(ahead))
	if err != nil {
		return nil, err
	}
	bounded, err := v.distribute(fans, wholeDays(ahead), volumeLevel, false)
	if err != nil {
		return nil, err
	}

	add := func(relation string, sizes []forecast.TableVolume, members ...int) {
		for n, measure := range []string{"rows", "heap_bytes", "index_bytes", "toast_bytes"} {
			var now, p10, p50, p90 float64
			for _, i := range members {
				q := []forecast.Quantiles{sizes[i].Rows, sizes[i].Heap, sizes[i].Index, sizes[i].Toast}[n]
				now, p10, p50, p90 = now+amounts[n].of(&v.tables[i]).now, p10+q.P10, p50+q.P50, p90+q.P90
			}
			rows = append(rows, []any{relation, measure, math.Round(now), math.Round(p10), math.Round(p50), math.Round(p90)})
		}
	}

	own, all := v.sizes(bounded, ahead), v.sizes(fans, ahead)
	for i := range v.tables {
		add(v.tables[i].relation, own, i)
	}
	for _, g := range v.groups {
		if g.relation != total {
			add(g.relation, all, g.members...)
		}
	}
	return rows, nil
}

// forecast is foreshadow.forecast(series, horizon, level).
func (t Tables) forecast(ctx context.Context, series string, horizon time.Duration, level float64) ([][]any, error) {
	_, r, err := t.r.forecastSeries(ctx, series, horizon, level)
	if err != nil {
		return nil, err
	}
	run, b := t.r.lastRun().ID, r.Backtest
	var coverage any // NULL if the history is too short for this horizon
	if measured(b.Coverage) {
		coverage = b.Coverage
	}
	var rows [][]any
	for _, p := range r.Points {
		rows = append(rows, []any{p.At, p.Mean, p.Lo, p.Hi, r.Model, run, r.From, r.To, b.Origins, b.MASE, b.Skill, coverage})
	}
	return rows, nil
}

const windowDays = 7

// lowLoadWindows is foreshadow.low_load_windows(duration, series): the window of lowest load on each of the next days.
// The duration is rounded up to whole hours.
func (t Tables) lowLoadWindows(ctx context.Context, series string, duration time.Duration) (rows [][]any, err error) {
	last, err := t.r.latest(ctx)
	if err != nil {
		return nil, err
	}
	s, ok := last.in.samples.series[series]
	if !ok {
		return nil, last.in.unknown(series)
	}
	s = last.in.samples.complete(s)
	if s.Step != time.Hour || count(s.Values) < minHours {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "series %q has less than a day of hourly values", series)
	}

	windows, err := load.LowWindows(s, int((duration+s.Step-1)/s.Step), windowDays, last.in.loads.options(s))
	if err != nil {
		return nil, err
	}
	for _, w := range windows {
		var rate any
		if w.Tested > 0 {
			rate = float64(w.Hits) / float64(w.Tested)
		}
		rows = append(rows, []any{w.From, w.To, w.Mean, w.Day, rate, w.Tested})
	}
	return rows, nil
}

// chart is foreshadow.chart(series, horizon, width, height), with one row for each line.
func (t Tables) chart(ctx context.Context, series string, horizon time.Duration, width, height int) ([][]any, error) {
	s, r, err := t.r.forecastSeries(ctx, series, horizon, t.r.Params().Level)
	if err != nil {
		return nil, err
	}
	var rows [][]any
	for _, line := range strings.Split(strings.TrimRight(chart.Draw(s, r, width, height), "\n"), "\n") {
		rows = append(rows, []any{line})
	}
	return rows, nil
}

// Models is the view foreshadow.models: every parameter in force.
func (t Tables) Models(context.Context) (rows [][]any, err error) {
	m := t.r.model.Load()
	values := inForce(m.Values)
	for _, p := range parameters {
		rows = append(rows, []any{p.model, descriptions[p.model], m.Version, p.name, values[p.name],
			m.Initialized, m.Active})
	}
	return rows, nil
}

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

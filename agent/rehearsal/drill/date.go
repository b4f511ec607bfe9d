package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
)

// estimateDates estimates the date from which recovery will take longer than the goal.
func (d *drill) estimateDates(ctx context.Context) {
	p := d.report
	var drills []report.Report
	for earlier, err := range d.All(d.Summary) {
		if err != nil {
			d.Log.Warn("could not read the earlier drills", "error", err)
		} else if earlier.Kind == report.Drill {
			drills = append(drills, earlier)
		}
	}

	if p.P50 = goalExceededAt(*p, drills, d.goal); p.P50.IsZero() {
		return
	}
	p.Reason += fmt.Sprintf("; the recovery takes longer than %s from %s on", d.goal, p.P50.Format(time.DateOnly))
	source, err := d.Source(p.Source)
	if err == nil {
		p.P10, p.P90, err = d.dateRange(ctx, source, p.P50)
	}
	switch {
	case err != nil && ctx.Err() == nil && sqlerr.Code(err) != sqlerr.ObjectNotInState: // ObjectNotInState means that there is no forecast
		d.Log.Warn("could not estimate the early and late dates of a drill", "error", err)
	case !p.P10.IsZero():
		p.Reason += fmt.Sprintf(" (if it grows fast, from %s)", p.P10.Format(time.DateOnly))
	}
}

// dateRange returns an early and a late date around the median date. They are the dates on which the p90 and p10
// forecasts of the dominant factor (load or data volume) reach its p50 value at the median date. A date is zero if the
// growth is unknown or never reaches that value. The growth of the load is unknown until three weeks of it are measured.
func (d *drill) dateRange(ctx context.Context, s rehearsal.Source, median time.Time) (early, late time.Time, err error) {
	now := d.Now()
	if !median.After(now) {
		return early, late, nil
	}
	growth, until := load.GrowthCurve, median.Add(median.Sub(now))
	if d.report.FindStep(rehearsal.PhaseFlush).Duration > d.report.FindStep(rehearsal.PhaseRedo).Duration {
		growth = volumeCurve
	}
	curve, err := growth(ctx, s, now, until)
	then := slices.IndexFunc(curve, func(g workload.Growth) bool { return !g.At.Before(median) })
	if err != nil || then < 0 {
		return early, late, err
	}
	reached := workload.Reached(curve[then].P50, curve)
	if early = reached.P10; early.After(median) { // only by the resolution of the curve
		early = median
	}
	if late = reached.P90; !late.IsZero() && late.Before(median) {
		late = median
	}
	return early, late, nil
}

// volumeCurve returns the growth of the data volume, which determines the time to sync files before redo.
func volumeCurve(ctx context.Context, s rehearsal.Source, now, until time.Time) ([]workload.Growth, error) {
	if s.Predictor == nil {
		return nil, nil
	}
	const points = 20
	curve := make([]workload.Growth, points)
	for i := range curve {
		g := &curve[i]
		g.At = now.Add(until.Sub(now) * time.Duration(i+1) / points).UTC()
		state, err := s.Predictor.PredictedState(ctx, g.At)
		if err != nil {
			return nil, err
		}
		for _, v := range state.ProjectedDataVolume {
			for _, q := range []forecast.Quantiles{v.Heap, v.Index, v.Toast} {
				g.P10, g.P50, g.P90 = g.P10+q.P10, g.P50+q.P50, g.P90+q.P90
			}
		}
	}
	return curve, nil
}

// goalExceededAt returns the date on which the recovery time exceeds the goal. It interpolates linearly between this
// drill and the latest drill of the same database at another size. It never extrapolates: the result is zero unless the
// earlier size meets the goal and the later one does not.
func goalExceededAt(p report.Report, earlier []report.Report, goal time.Duration) time.Time {
	to, ok := rehearsal.RecoverySampleOf(p)
	if !ok || goal == 0 {
		return time.Time{}
	}
	for _, e := range slices.Backward(earlier) {
		from, ok := rehearsal.RecoverySampleOf(e)
		if apart := to.At.Sub(from.At).Abs(); !ok || e.Source != p.Source || apart < 7*24*time.Hour {
			continue
		}
		if from.At.After(to.At) {
			from, to = to, from
		}
		if from.Took > goal || to.Took <= goal {
			return time.Time{}
		}
		share := float64(goal-from.Took) / float64(to.Took-from.Took)
		return from.At.Add(time.Duration(share * float64(to.At.Sub(from.At)))).UTC().Truncate(time.Hour)
	}
	return time.Time{}
}

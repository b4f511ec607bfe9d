package rehearse

import (
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/orchestrator/workload"
	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
)

// date says from when on the recovery takes longer than the goal.
func (d *drill) date(ctx context.Context) {
	p := d.report
	if p.P50 = outgrown(*p, d.Reports(), d.goal); p.P50.IsZero() {
		return
	}
	p.Reason += fmt.Sprintf("; the recovery takes longer than %s from %s on", short(d.goal), p.P50.Format(time.DateOnly))
	source, err := d.opts.Source(p.Source)
	if err == nil {
		p.P10, p.P90, err = d.around(ctx, source, p.P50)
	}
	switch {
	case err != nil && ctx.Err() == nil && sqlerr.Code(err) != sqlerr.ObjectNotInState: // without a forecast
		d.opts.Log.Warn("the early and the late date of a drill are not known", "error", err)
	case !p.P10.IsZero():
		p.Reason += fmt.Sprintf(" (if it grows fast, from %s)", p.P10.Format(time.DateOnly))
	}
}

// around finds the early and the late date around a median one: when the p90 and the p10 of what makes the recovery
// long reach what its median reaches on that date. They are zero where its growth is not known, or does not reach that.
func (d *drill) around(ctx context.Context, s Source, median time.Time) (early, late time.Time, err error) {
	now := d.opts.Now()
	if !median.After(now) {
		return early, late, nil
	}
	growth, until := loadCurve, median.Add(median.Sub(now))
	if d.took("flush files") > d.took("redo") {
		growth = volumeCurve
	}
	curve, err := growth(ctx, s, now, until)
	then := slices.IndexFunc(curve, func(g workload.Growth) bool { return !g.At.Before(median) })
	if err != nil || then < 0 {
		return early, late, err
	}
	reached := workload.Reached(curve[then].P50, curve)
	if early = reached.P10; early.After(median) { // by less than a point of the curve
		early = median
	}
	if late = reached.P90; !late.IsZero() && late.Before(median) {
		late = median
	}
	return early, late, nil
}

// took is the time of a phase in milliseconds.
func (d *drill) took(phase string) float64 {
	i := slices.IndexFunc(d.report.Steps, func(s Step) bool { return s.Phase == phase })
	if i < 0 {
		return 0
	}
	return d.report.Steps[i].Duration
}

// loadCurve is how the load grows, which writes the log that is redone.
func loadCurve(ctx context.Context, s Source, _, until time.Time) ([]workload.Growth, error) {
	if s.Growth == nil {
		return nil, nil
	}
	from, days, err := s.Growth(ctx, until)
	curve := make([]workload.Growth, len(days))
	for i, q := range days {
		at := from.Add(time.Duration(i+1) * 24 * time.Hour).UTC()
		curve[i] = workload.Growth{At: at, P10: q.P10, P50: q.P50, P90: q.P90}
	}
	return curve, err
}

// volumeCurve is how the bytes of all tables grow, which are flushed before anything is redone.
func volumeCurve(ctx context.Context, s Source, now, until time.Time) ([]workload.Growth, error) {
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

// size is how long a recovery took at the size of a point in time.
type size struct {
	at   time.Time
	took time.Duration
}

// sizeOf finds that in the report of a crash; ok is false for other reports.
func sizeOf(p Report) (s size, ok bool) {
	if p.Kind != Drill || slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Phase == "restore" }) {
		return s, false
	}
	if s.at = p.Horizon; s.at.IsZero() {
		s.at = p.StartedAt
	}
	i := slices.IndexFunc(p.Steps, func(s Step) bool { return s.Phase == "recovery time" })
	if i < 0 {
		return s, false
	}
	s.took = time.Duration(p.Steps[i].Duration * float64(time.Millisecond))
	return s, true
}

// outgrown is when a recovery begins to take longer than the goal: on the line between a drill and the last one of the
// same database at another size. It is zero unless one of them keeps the goal and the later one does not, since nothing
// is known beyond them.
func outgrown(p Report, earlier []Report, goal time.Duration) time.Time {
	to, ok := sizeOf(p)
	if !ok || goal == 0 {
		return time.Time{}
	}
	for _, e := range slices.Backward(earlier) {
		from, ok := sizeOf(e)
		if apart := to.at.Sub(from.at).Abs(); !ok || e.Source != p.Source || apart < 7*24*time.Hour {
			continue
		}
		if from.at.After(to.at) {
			from, to = to, from
		}
		if from.took > goal || to.took <= goal {
			return time.Time{}
		}
		share := float64(goal-from.took) / float64(to.took-from.took)
		return from.at.Add(time.Duration(share * float64(to.at.Sub(from.at)))).UTC().Truncate(time.Hour)
	}
	return time.Time{}
}

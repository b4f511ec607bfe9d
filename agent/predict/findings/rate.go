package findings

import (
	"context"
	"time"

	"foreshadow/cluster/pace"
)

// measureRate returns by how much the result of a query rises in a second.
func measureRate(ctx context.Context, f *finder, sql string) (float64, error) {
	var before, after float64
	began := time.Now()
	if err := f.db.QueryRow(ctx, sql).Scan(&before); err != nil {
		return 0, err
	}
	if !pace.Sleep(ctx, f.Observation/3) {
		return 0, ctx.Err()
	}
	err := f.db.QueryRow(ctx, sql).Scan(&after)
	return max(0, after-before) / time.Since(began).Seconds(), err
}

// project dates a subject by when some room is used up. rates are estimates per second, in ascending order. The dates
// then decide the severity. A date so distant that it would make a present problem look harmless is left out.
func (s *subject) project(now time.Time, room float64, rates ...float64) {
	if len(rates) == 0 {
		return
	}
	s.Limit.P10 = reachedAt(now, room, rates[len(rates)-1], 180*day)
	s.Limit.P50 = reachedAt(now, room, rates[len(rates)/2], 180*day)
	if !s.Limit.P10.IsZero() {
		s.severity = Critical
	}
}

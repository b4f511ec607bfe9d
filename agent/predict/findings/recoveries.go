package findings

import (
	"context"
	"time"
)

// recoveries describes the crash recoveries of the last 30 days.
type recoveries struct {
	subject
	Count int
	Last  time.Time
}

func checkRecoveries(_ context.Context, f *finder) error {
	r := &recoveries{}
	for _, reading := range f.Recoveries {
		if at := time.UnixMilli(int64(1000 * reading.Value)); at.After(r.Last) && f.At.Sub(at) < 30*day {
			r.Count++
			r.Last = at
		}
	}

	switch {
	case r.Count == 0 || f.At.Sub(r.Last) > 7*day:
	case r.Count == 1:
		f.add("crash_recovery", r, privateSubject("crash_recovery", "server", Info, 0))
	default:
		f.add("crash_recovery", r, privateSubject("crash_recovery", "server", Warning, 0))
	}
	return nil
}

package registry

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestOperationReportsWaitsForACPUAndCorrectsItsEstimate(t *testing.T) {
	t.Parallel()
	now := time.Unix(0, 0)
	operations := &Operations{Now: func() time.Time { return now }, Log: slog.New(slog.DiscardHandler)}
	progress := operations.Begin("build", "future")

	// Without other processes, the operation does one unit of work in a second.
	for _, step := range []struct {
		seconds, done, wantSeconds int64
		slowdown                   float64
		wantsWait                  bool
	}{
		{seconds: 20, done: 20, slowdown: 1, wantSeconds: 80},
		{seconds: 40, done: 30, slowdown: 4, wantSeconds: 280, wantsWait: true},
		{seconds: 10, done: 40, slowdown: 1, wantSeconds: 60},
	} {
		now = now.Add(time.Duration(step.seconds) * time.Second)
		progress.Step("grow", step.done, 100, "rows", "public.orders")
		progress.SetSlowdown(step.slowdown)

		operation := operations.List()[0]
		if left, _ := operation.ETA(); left != time.Duration(step.wantSeconds)*time.Second {
			t.Errorf("after %d units, ETA = %v, want %d s", step.done, left, step.wantSeconds)
		}
		if strings.Contains(operation.Message, "waiting for a CPU") != step.wantsWait {
			t.Errorf("after %d units, message = %q; want a wait: %t", step.done, operation.Message, step.wantsWait)
		}
	}
}

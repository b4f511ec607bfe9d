package pace

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// TestLoops checks the seconds at which each loop runs until its context ends, and that a loop can be left early.
func TestLoops(t *testing.T) {
	for name, c := range map[string]struct {
		loop func(ctx context.Context, body func() bool)
		want []int
	}{
		"Ticks": {func(ctx context.Context, body func() bool) {
			Ticks(ctx, 4*time.Second)(func(time.Time) bool { return body() })
		}, []int{4, 8}},
		"Every": {func(ctx context.Context, body func() bool) {
			Every(ctx, 4*time.Second)(func(time.Time) bool { return body() })
		}, []int{0, 4, 8}},
		"Backoff": {func(ctx context.Context, body func() bool) {
			Backoff(ctx, time.Second, 3*time.Second)(body)
		}, []int{0, 1, 3, 6, 9}},
	} {
		synctest.Test(t, func(t *testing.T) {
			for _, limit := range []int{1, 2, 100} {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				began := time.Now()
				var got []int
				c.loop(ctx, func() bool {
					got = append(got, int(time.Since(began).Seconds()))
					return len(got) < limit
				})
				cancel()
				if want := c.want[:min(limit, len(c.want))]; !slices.Equal(got, want) {
					t.Errorf("%s ran at %v, want %v", name, got, want)
				}
			}
		})
	}
}

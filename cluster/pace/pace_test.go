package pace

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestLoopsRunOnScheduleUntilStopped(t *testing.T) {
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
			Backoff{First: time.Second, Max: 3 * time.Second}.Attempts(ctx)(body)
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

func TestBackoffGrowsUpToMax(t *testing.T) {
	backoff := Backoff{First: time.Second, Max: time.Minute, Factor: 3}
	for failures, seconds := range map[int]int{0: 1, 1: 1, 2: 3, 4: 27, 5: 60, 1e6: 60} {
		if got, want := backoff.Pause(failures), time.Duration(seconds)*time.Second; got != want {
			t.Errorf("Pause(%d) = %v, want %v", failures, got, want)
		}
	}
}

func TestJitterSpreadsPausesInBothDirections(t *testing.T) {
	backoff := Backoff{First: time.Second, Max: 10 * time.Second, Jitter: 0.2}
	var seconds []float64
	for range 1000 {
		seconds = append(seconds, backoff.Pause(20).Seconds())
	}
	if low, high := slices.Min(seconds), slices.Max(seconds); low < 8 || low > 9 || high < 11 || high > 12 {
		t.Errorf("pauses range from %v to %v s, want about 8 to 12 s", low, high)
	}
}

package pace

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"time"
)

// Backoff describes exponentially growing pauses between attempts. It has no state: the caller counts the failures.
type Backoff struct {
	First  time.Duration // the pause after the first failure; must be positive
	Max    time.Duration // the longest pause, before jitter is applied
	Factor float64       // the growth with each further failure; zero means 2
	Jitter float64       // the largest random deviation in either direction, as a fraction of the pause
}

// Pause returns the pause after a number of consecutive failures.
func (b Backoff) Pause(failures int) time.Duration {
	growth := math.Pow(cmp.Or(b.Factor, 2), float64(max(failures-1, 0)))
	pause := min(float64(b.First)*growth, float64(b.Max))
	deviation := b.Jitter * (2*rand.Float64() - 1)
	return time.Duration(pause * (1 + deviation))
}

// Attempts runs a loop immediately, even if ctx has ended, and then repeats it after each pause until ctx ends.
func (b Backoff) Attempts(ctx context.Context) func(yield func() bool) {
	return func(yield func() bool) {
		for failures := 1; yield(); failures++ {
			if !Sleep(ctx, b.Pause(failures)) {
				return
			}
		}
	}
}

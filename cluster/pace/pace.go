// Package pace provides the sleeps, periodic loops and retry loops of the agent and the cluster. The loops end
// with a context. It imports only the standard library.
package pace

import (
	"context"
	"fmt"
	"iter"
	"time"
)

// Sleep waits for d. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool { return wait(ctx, time.After(d)) }

// Tick is Sleep for periodic loops; see After.
func Tick(ctx context.Context, d time.Duration) bool { return wait(ctx, After(d)) }

func wait(ctx context.Context, timer <-chan time.Time) bool {
	select {
	case <-timer:
		return true
	case <-ctx.Done():
		return false
	}
}

// grid is the spacing of the instants at which periodic loops run.
const grid = 250 * time.Millisecond

// After is time.After for periodic loops. If d is a multiple of grid, the wait ends at the nearest instant of the grid,
// so that all loops share one wakeup. Wakeups take most of an idle agent's CPU time.
func After(d time.Duration) <-chan time.Time {
	if d > 0 && d%grid == 0 {
		now := time.Now()
		d = now.Add(d).Round(grid).Sub(now)
	}
	return time.After(d)
}

// Wake leaves a token in a channel of capacity one, unless it already has one.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Ticks runs a loop once per interval until ctx ends, starting after the first interval. Like time.Ticker, it drops
// ticks if the loop is slow.
func Ticks(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return ticks(ctx, interval, false)
}

// Every is like Ticks, but also runs the loop immediately, even if ctx has ended.
func Every(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return ticks(ctx, interval, true)
}

func ticks(ctx context.Context, interval time.Duration, immediately bool) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		next := After(interval)
		for more := !immediately || yield(time.Now()); more; {
			select {
			case now := <-next:
				next = After(interval)
				more = yield(now)
			case <-ctx.Done():
				return
			}
		}
	}
}

// RunAll runs the components until ctx is canceled. An earlier error is prefixed with the component's name.
func RunAll(ctx context.Context, parts interface{ Go(func() error) }, runs map[string]func(context.Context) error) {
	for name, run := range runs {
		parts.Go(func() error {
			if err := run(ctx); err != nil && ctx.Err() == nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			return nil
		})
	}
}

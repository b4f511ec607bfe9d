// Package pace provides the sleeps, periodic loops and retry loops of the agent and the cluster. The loops end
// with a context. It imports only the standard library.
package pace

import (
	"context"
	"fmt"
	"iter"
	"runtime"
	"syscall"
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
	if now := time.Now(); d > 0 && d%grid == 0 {
		d = now.Add(d).Round(grid).Sub(now)
	}
	return time.After(d)
}

// Nap blocks the thread for a short time, precisely and without waking other threads. A Go timer takes at least a
// millisecond, and the agent's timer slack adds another.
func Nap(d time.Duration) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(d/4), 0)
	_ = syscall.Nanosleep(new(syscall.NsecToTimespec(d.Nanoseconds())), nil)         // a signal may end it early
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, 0, 0) // restore the default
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

// Backoff runs a loop immediately, even if ctx has ended, and then repeats it until ctx ends. The pause between
// iterations doubles from first to longest.
func Backoff(ctx context.Context, first, longest time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		for pause := first; yield() && Sleep(ctx, pause); {
			pause = min(2*pause, longest)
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

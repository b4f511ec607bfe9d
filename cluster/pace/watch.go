package pace

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Watch runs do while calling check once per interval, and cancels do's context if check fails. If do then fails, Watch
// returns the error from check, or the cause with which the caller canceled ctx.
func Watch(ctx context.Context, interval time.Duration, check func() error, do func(context.Context) error) error {
	checked, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ticking, stop := context.WithCancel(checked)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for range Ticks(ticking, interval) {
			if err := check(); err != nil {
				cancel(err)
				return
			}
		}
	})
	err := do(checked)
	stop()
	watcher.Wait()
	if cause := context.Cause(checked); err != nil && cause != nil && !errors.Is(cause, context.Canceled) {
		return cause // err is only a consequence of the cancellation
	}
	return err
}

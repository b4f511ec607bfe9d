package rehearse

import (
	"context"

	"foreshadow/agent/orchestrator/local"
)

// Close waits until the servers of canceled drills are removed.
func (r *Runner) Close() error {
	r.removing.Wait()
	return nil
}

// server obtains a server for a drill. Once ctx ends, neither this call nor Release blocks, so that cancellation
// returns immediately. Cleanup then continues in the background.
func (d *drill) server(ctx context.Context, get func(context.Context) (*local.Lease, error)) (*local.Lease, error) {
	var lease *local.Lease
	var err error
	ready := make(chan struct{}) // closed when lease and err are set
	d.removing.Go(func() {
		defer close(ready)
		lease, err = get(ctx)
	})
	select {
	case <-ready:
	case <-ctx.Done():
		d.removing.Go(func() {
			if <-ready; err == nil {
				lease.Release()
			}
		})
		return nil, ctx.Err()
	}
	if err != nil {
		return nil, err
	}
	release := lease.Release
	lease.Release = func() {
		if ctx.Err() == nil {
			release()
			return
		}
		_ = lease.Kill() // release retries on failure
		d.removing.Go(release)
	}
	return lease, nil
}

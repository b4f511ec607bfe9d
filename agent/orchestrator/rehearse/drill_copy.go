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
	type got struct {
		lease *local.Lease
		err   error
	}
	coming := make(chan got, 1)
	d.removing.Go(func() {
		lease, err := get(ctx)
		coming <- got{lease, err}
	})
	select {
	case g := <-coming:
		if g.err != nil {
			return nil, g.err
		}
		release := g.lease.Release
		g.lease.Release = func() {
			if ctx.Err() == nil {
				release()
				return
			}
			_ = g.lease.Kill() // release retries on failure
			d.removing.Go(release)
		}
		return g.lease, nil
	case <-ctx.Done():
		d.removing.Go(func() {
			if g := <-coming; g.err == nil {
				g.lease.Release()
			}
		})
		return nil, ctx.Err()
	}
}

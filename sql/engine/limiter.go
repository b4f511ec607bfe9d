package engine

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

// limiter is a semaphore for concurrent statements. One login can hold at most half of the slots, so that it cannot
// starve the others.
type limiter struct {
	all      *semaphore.Weighted
	perLogin int64
	logins   sync.Map // *semaphore.Weighted by login
}

func newLimiter(n int) *limiter {
	return &limiter{all: semaphore.NewWeighted(int64(n)), perLogin: int64(n+1) / 2}
}

// acquire waits for a slot; leave releases it.
func (p *limiter) acquire(ctx context.Context, login string) (leave func(), err error) {
	found, _ := p.logins.LoadOrStore(login, semaphore.NewWeighted(p.perLogin))
	own := found.(*semaphore.Weighted)
	if err := own.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	if err := p.all.Acquire(ctx, 1); err != nil {
		own.Release(1)
		return nil, err
	}
	return func() { own.Release(1); p.all.Release(1) }, nil
}

package engine

import (
	"context"
	"sync"
)

// limiter is a semaphore for concurrent statements. One login can hold at most half of the slots, so that it cannot
// starve the others.
type limiter struct {
	all    chan struct{}
	logins sync.Map // chan struct{} by login
}

func newLimiter(n int) *limiter { return &limiter{all: make(chan struct{}, n)} }

// acquire waits for a slot; leave releases it.
func (p *limiter) acquire(ctx context.Context, login string) (leave func(), err error) {
	own, _ := p.logins.LoadOrStore(login, make(chan struct{}, (cap(p.all)+1)/2))
	taken := 0
	leave = func() {
		for _, c := range []chan struct{}{own.(chan struct{}), p.all}[:taken] {
			<-c
		}
	}
	for _, c := range []chan struct{}{own.(chan struct{}), p.all} {
		select {
		case c <- struct{}{}:
			taken++
		case <-ctx.Done():
			leave()
			return nil, ctx.Err()
		}
	}
	return leave, nil
}

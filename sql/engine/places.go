package engine

import (
	"context"
	"sync"
)

// places is a semaphore for concurrent statements. One login can hold at most half of the slots, so that it cannot
// starve the others.
type places struct {
	all    chan struct{}
	logins sync.Map // chan struct{} by login
}

func newPlaces(n int) *places { return &places{all: make(chan struct{}, n)} }

// enter waits for a slot; leave releases it.
func (p *places) enter(ctx context.Context, login string) (leave func(), err error) {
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

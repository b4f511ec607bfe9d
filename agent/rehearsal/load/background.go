package load

import (
	"context"
	"sync"
	"time"

	"foreshadow/agent/rehearsal/workload"
)

// Background is a load that runs during another operation.
type Background struct {
	Begun  chan struct{}    // closed once calls are running
	Done   chan struct{}    // closed when Report and Err are set
	Report *workload.Report // nil if nothing ran
	Err    error
}

// StartBackground runs a load until ctx ends. A load without statements is done at once.
func StartBackground(ctx context.Context, o workload.Options,
	run func(context.Context, workload.Options) (*workload.Report, error)) *Background {
	l := &Background{Begun: make(chan struct{}), Done: make(chan struct{})}
	begun := sync.OnceFunc(func() { close(l.Begun) })
	o.Duration, o.Progress = 30*24*time.Hour, func(workload.Progress) { begun() }

	go func() {
		defer close(l.Done)
		if len(o.Statements) > 0 {
			l.Report, l.Err = run(ctx, o)
		}
	}()
	return l
}

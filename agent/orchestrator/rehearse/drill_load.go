package rehearse

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/workload"
	"foreshadow/sql/sqlerr"
)

type backgroundLoad struct {
	begun, done chan struct{}
	load        *projection
	report      *workload.Report // nil without a load
	err         error
}

// startLoad runs the projected load and the user's statements until ctx ends. If there is no forecast yet, the
// projected load is omitted.
func (d *drill) startLoad(ctx context.Context, server *host.Lease) (*backgroundLoad, error) {
	l := &backgroundLoad{begun: make(chan struct{}), done: make(chan struct{})}
	source, err := d.opts.Source(server.Source)
	if err != nil {
		return nil, err
	}
	if l.load, err = d.loadOf(ctx, source, server.Horizon, d.background, true); err != nil {
		return nil, err
	}
	t := &trial{r: d.Runner, options: d.background, lease: server, source: source, load: l.load}
	if len(l.load.statements) == 0 {
		close(l.done)
		return l, nil
	}
	o, err := t.workload(ctx)
	if err != nil {
		return nil, err
	}
	l.start(ctx, o, workload.Run)
	return l, nil
}

// start runs a load until ctx ends. It closes begun once calls are running, and done at the end.
func (l *backgroundLoad) start(ctx context.Context, o workload.Options,
	run func(context.Context, workload.Options) (*workload.Report, error)) {
	begun := sync.OnceFunc(func() { close(l.begun) })
	o.Duration, o.Progress = 30*24*time.Hour, func(workload.Progress) { begun() }
	go func() {
		defer close(l.done)
		l.report, l.err = run(ctx, o)
	}()
}

func (l *backgroundLoad) wait() Step {
	<-l.done
	s := phase("load", -1)
	switch {
	case l.err != nil && l.report == nil:
		s.Verdict, s.Detail = Unknown, "the load could not run: "+sqlerr.From(l.err).Message
	case l.report == nil:
		s.Detail = "only the rows of the drill itself, since no load is forecast and none was given"
	default:
		s.Detail = fmt.Sprintf("%d calls, %d of them failed; %d statements could not run", l.report.Calls, l.report.Errors,
			len(l.report.Skipped))
		for _, q := range l.report.Statements { // ignore errors caused by the crash
			maps.DeleteFunc(q.Errors, func(code string, _ int64) bool {
				return strings.HasPrefix(code, "08") || strings.HasPrefix(code, "57P")
			})
		}
		if l.load.unexecutedShare(l.report) > 0.5 {
			s.Verdict, s.Detail = Unknown, s.Detail+"; more than half of the load did not run"
		}
	}
	return s
}

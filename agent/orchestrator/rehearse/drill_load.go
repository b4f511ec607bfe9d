package rehearse

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/local"
	"foreshadow/agent/orchestrator/workload"
	"foreshadow/sql/sqlerr"
)

// drillLoad exceeds the length of any drill. The drill stops the load when it ends.
const drillLoad = 24 * time.Hour

type backgroundLoad struct {
	begun, done chan struct{}
	load        *projection
	report      *workload.Report // nil without a load
	err         error
}

// startLoad runs the projected load and the user's statements until ctx ends. If there is no forecast yet, the
// projected load is omitted.
func (d *drill) startLoad(ctx context.Context, server *local.Lease) (*backgroundLoad, error) {
	l := &backgroundLoad{begun: make(chan struct{}), done: make(chan struct{})}
	source, err := d.opts.Source(server.Source)
	if err != nil {
		return nil, err
	}
	t := &trial{r: d.Runner, options: d.background, lease: server.Use(), source: source, load: &projection{high: 1}}
	if d.background.projected && source.Predictor != nil {
		p, err := d.project(ctx, source, server.Horizon, d.background)
		var none *sqlerr.Error
		switch {
		case err == nil:
			t.load = p
		case !errors.As(err, &none) || none.Code != sqlerr.ObjectNotInState:
			return nil, err
		}
	}
	t.load.statements = append(t.load.statements, d.background.own...)
	l.load = t.load
	if len(t.load.statements) == 0 {
		close(l.done)
		return l, nil
	}
	o, err := t.workload(ctx)
	if err != nil {
		return nil, err
	}
	var once sync.Once
	o.Duration, o.Progress = drillLoad, func(workload.Progress) { once.Do(func() { close(l.begun) }) }
	go func() {
		defer close(l.done)
		l.report, l.err = workload.Run(ctx, o)
	}()
	return l, nil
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

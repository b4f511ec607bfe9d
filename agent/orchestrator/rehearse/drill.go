package rehearse

import (
	"context"
	"fmt"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/forecast/risk"
	"foreshadow/sql/parameter"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// DrillRequest asks for a disaster drill.
type DrillRequest struct {
	Instance string
	Params   map[string]string // the WITH list
}

// Drill crashes a copy of an instance under load, or restores the database. It stores and returns the report.
func (r *Runner) Drill(ctx context.Context, q DrillRequest) (*Report, error) {
	d := &drill{Runner: r, report: &Report{Kind: Drill, Instance: q.Instance, StartedAt: r.opts.Now().UTC()}}
	d.background = loadOptions{quantile: 0.5, projected: true}
	if err := drillList.Read(&d.drillParameters, "drill", q.Params); err != nil {
		return nil, err
	}
	if d.source != "" && d.kind != "restore" {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "parameter \"source\" needs kind = restore").
			WithHint("The parameter selects what the database is restored from.")
	}
	step, end := r.opts.Instances.Track("drill", q.Instance)
	d.step = func(phase string) { step(phase, 0, 0, "") }
	run := d.crash
	switch {
	case d.source == "shadow":
		run = d.restoreShadow
	case d.kind == "restore":
		run = d.restore
	}
	err := r.opts.Instances.WithHostDiskGuard(ctx, q.Instance, run)
	if err == nil {
		d.judge()
		d.estimateDates(ctx)
		err = r.save(d.report)
		if bytes, took, ok := replayedWAL(*d.report); ok {
			d.saveTimings(risk.Measured{At: d.opts.Now().UTC(), Seconds: took.Seconds(), Work: risk.Work{Replay: float64(bytes)}})
		}
	}
	if ctx.Err() != nil {
		err = sqlerr.New(sqlerr.QueryCanceled, "canceling drill due to user request")
	}
	end(err)
	if err != nil {
		return nil, fmt.Errorf("run drill on predictive instance %q: %w", q.Instance, err)
	}
	return d.report, nil
}

type drill struct {
	*Runner
	drillParameters
	report *Report
	step   func(phase string)

	rto, lost time.Duration // lost is the age of the oldest missing write
}

func (d *drill) add(s ...Step) { d.report.Steps = append(d.report.Steps, s...) }

// phase returns a report line that has only a duration. A negative duration means none.
func phase(name string, took time.Duration) Step {
	s := Step{Phase: name, Duration: -1, Waited: -1, Held: -1, Blocked: -1, LongestBlock: -1, Rewritten: -1, WAL: -1}
	if took >= 0 {
		s.Duration = float64(took) / float64(time.Millisecond)
	}
	return s
}

func check(name, verdict, detail string) Step {
	s := phase(name, -1)
	s.Verdict, s.Detail = verdict, detail
	return s
}

// judged returns a check that fails or is inconclusive for the given reasons, or passes if there are none.
func judged(name string, failed, unknown []string, passed string) Step {
	switch {
	case failed != nil:
		return check(name, Fail, strings.Join(failed, "; "))
	case unknown != nil:
		return check(name, Unknown, strings.Join(unknown, "; "))
	}
	return check(name, Pass, passed)
}

// unjudged returns a check that an error prevented.
func unjudged(name string, err error) Step { return check(name, Unknown, sqlerr.From(err).Message) }

// judge sets the overall verdict. A drill with an inconclusive check never passes.
func (d *drill) judge() {
	p, reasons := d.report, map[string][]string{} // by verdict
	for _, s := range p.Steps {
		reasons[s.Verdict] = append(reasons[s.Verdict], s.Phase+": "+s.Detail)
	}
	switch {
	case reasons[Fail] != nil:
		p.Verdict, p.Reason = Fail, strings.Join(reasons[Fail], "; ")
	case reasons[Unknown] != nil:
		p.Verdict, p.Reason = Unknown, "could not judge "+strings.Join(reasons[Unknown], "; ")
	default:
		p.Verdict = Pass
		p.Reason = fmt.Sprintf("writes again after %s, and no acknowledged write is missing", units.Duration(d.rto))
		if d.lost > 0 {
			p.Reason = fmt.Sprintf("writes again after %s, and the writes of the last %s are missing", units.Duration(d.rto),
				units.Duration(d.lost))
		}
	}
}

// server obtains a server for a drill. Once ctx ends, neither this call nor Release blocks, so that cancellation
// returns immediately. Cleanup then continues in the background.
func (d *drill) server(ctx context.Context, get func(context.Context) (*host.Lease, error)) (*host.Lease, error) {
	var lease *host.Lease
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
		d.removing.Go(release)
	}
	return lease, nil
}

type drillParameters struct {
	kind       string        // crash (default) or restore
	source     string        // for a restore: backup (default) or shadow
	damage     string        // none or wal
	background loadOptions   // the load that runs alongside the canary
	commit     string        // the canary's synchronous_commit; defaults to the database's
	goal       time.Duration // recovery time goal; 0 for none
	loss       time.Duration // allowed loss of acknowledged writes
}

var drillList = parameter.List[drillParameters]{
	choice("kind", func(d *drillParameters) *string { return &d.kind }, "crash", "restore"),
	choice("source", func(d *drillParameters) *string { return &d.source }, "backup", "shadow"),
	choice("damage", func(d *drillParameters) *string { return &d.damage }, "none", "wal"),
	choice("synchronous_commit", func(d *drillParameters) *string { return &d.commit }, "on", "off"),
	{Name: "statements", Read: func(d *drillParameters, v string) error { return readStatements(&d.background, v) }},
	{Name: "only_statements", Read: func(d *drillParameters, v string) error { return readOnlyStatements(&d.background, v) }},
	{Name: "roles", Read: func(d *drillParameters, v string) error { return readRoles(&d.background, v) }},
	{Name: "load", Read: func(d *drillParameters, v string) error {
		return parameter.Factor(v, "load", &d.background.factor)
	}},
	{Name: "goal", Read: func(d *drillParameters, v string) error { return interval(v, "goal", &d.goal) }},
	{Name: "max_loss", Read: func(d *drillParameters, v string) error { return interval(v, "max_loss", &d.loss) }},
}

// choice defines a parameter that has one of the allowed values.
func choice[T any](name string, field func(*T) *string, allowed ...string) parameter.Definition[T] {
	return parameter.Definition[T]{Name: name, Read: func(to *T, value string) error {
		return parameter.Choice(value, name, field(to), allowed...)
	}}
}

func interval(value, name string, to *time.Duration) error {
	now := time.Now()
	i, err := units.ParseInterval(value)
	if *to = i.Add(now).Sub(now); err != nil || *to <= 0 {
		return parameter.Invalid(name, value, "Give an interval such as '5 minutes'.")
	}
	return nil
}

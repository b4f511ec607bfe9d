package rehearse

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/orchestrator/workload"
	"foreshadow/sql/sqlerr"
)

// LoadRequest asks for a run of the projected load.
type LoadRequest struct {
	Instance string
	Tester   Tester
	Duration time.Duration
	Params   map[string]string // the WITH list
}

// maxLoadDuration limits a run, because the report is written only at the end.
const maxLoadDuration = 7 * 24 * time.Hour

// trial is one run of the projected load, or a search for the headroom.
type trial struct {
	r       *Runner
	options loadOptions
	tester  Tester
	lease   *host.Lease
	source  Source
	load    *projection
	step    func(phase string, done, total int64, unit string)
	report  *Report
}

// Load runs the projected load on an instance. It stores and returns the report.
func (r *Runner) Load(ctx context.Context, q LoadRequest) (*Report, error) {
	o, err := readLoadOptions(q.Params)
	if err != nil {
		return nil, err
	}
	if q.Duration < time.Second || q.Duration > maxLoadDuration {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "a load runs for one second to seven days, not for %v",
			q.Duration)
	}
	lease, err := r.opts.Instances.Use(ctx, q.Instance)
	if err != nil {
		return nil, err
	}
	defer lease.Release()
	if _, busy := r.loaded.LoadOrStore(q.Instance, true); busy { // concurrent loads would distort each other's latencies
		return nil, sqlerr.New(sqlerr.ObjectInUse, "a load is already running on predictive instance %q", q.Instance).
			WithHint("Wait for the load to finish (see foreshadow.operations), or cancel its statement. " +
				"To run your own statements alongside the projected load, use WITH (statements = ...).")
	}
	defer r.loaded.Delete(q.Instance)
	if lease.Empty {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q has no rows", q.Instance).
			WithHint("Create one with fidelity = sample or full.")
	}
	t := &trial{r: r, options: o, lease: lease, tester: q.Tester, report: &Report{Kind: Load, Instance: q.Instance,
		Source: lease.Source, Horizon: lease.Horizon, StartedAt: r.opts.Now().UTC(), Tester: q.Tester}}
	if t.source, err = r.opts.Source(lease.Source); err != nil {
		return nil, err
	}
	step, ended := r.opts.Instances.Track("load", q.Instance)
	t.step = step
	if err = t.run(ctx, q.Duration); ctx.Err() != nil {
		err = sqlerr.From(ctx.Err()) // a partial report would be misleading
	}
	ended(err)
	if err != nil {
		return nil, err
	}
	return t.report, r.save(t.report)
}

func (t *trial) run(ctx context.Context, duration time.Duration) (err error) {
	t.step("forecast", 0, 0, "")
	if t.load, err = t.r.loadOf(ctx, t.source, t.lease.Horizon, t.options, false); err != nil {
		return err
	}
	o, err := t.workload(ctx)
	if err != nil {
		return err
	}
	t.step("quiet server", 0, 0, "")
	if t.options.headroom {
		return t.search(ctx, o, duration)
	}
	o.Duration, o.Goal = duration, &t.options.goal
	p, err := workload.Run(ctx, o)
	if err == nil {
		t.judge(p)
	}
	return err
}

const headroomSteps = 12

func (t *trial) search(ctx context.Context, o workload.Options, duration time.Duration) error {
	o.Duration = max(duration/headroomSteps, time.Second)
	h, err := workload.FindHeadroom(ctx, o, workload.Search{Goal: t.options.goal})
	if err != nil {
		return err
	}
	t.judgeHeadroom(h)
	return t.dates(ctx, h.Factor)
}

// workload returns the options for running the load. All statements run as the tester's role, by default Approver,
// because several roles may send the same statement. Progress is reported in seconds.
func (t *trial) workload(ctx context.Context) (workload.Options, error) {
	begun := t.r.opts.Now()
	o := workload.Options{Guard: workload.NewGuard(t.lease.Control, t.source.SystemID),
		Connect: t.connect, Statements: t.load.statements, Groups: t.load.groups,
		Factor: t.factor(), Seed: 1, Meter: t.lease, Horizon: t.lease.Horizon, Calibration: &workload.Calibration{},
		Progress: func(p workload.Progress) {
			done := t.r.opts.Now().Sub(begun)
			t.step(phaseOf(p.Factor), int64(done.Seconds()), int64((done + p.Rest).Seconds()), "s")
		}}
	c, err := t.connect(ctx)
	if err != nil {
		return o, err
	}
	defer c.Close(context.WithoutCancel(ctx))
	var free int
	if err := c.QueryRow(ctx, sqlFile("free_connections")).Scan(&free); err != nil {
		return o, fmt.Errorf("read how many connections the instance has free: %w", err)
	}
	o.Connections = min(cmp.Or(t.options.connections, 20), max(1, free))
	return o, nil
}

func (t *trial) factor() float64 { return cmp.Or(t.options.factor, t.lease.Load, 1) }

func (t *trial) connect(ctx context.Context) (*pgx.Conn, error) {
	return t.lease.ConnectForLoad(ctx, unprivileged(t.tester.Role), t.lease.Name)
}

// unprivileged returns Approver in place of the instance's superuser or an empty role.
func unprivileged(role string) string {
	if role == "" || role == inside.Owner {
		return inside.Approver
	}
	return role
}

func (t *trial) dates(ctx context.Context, headroom float64) error {
	if t.source.Growth == nil || t.load.hour.IsZero() || headroom == 0 {
		return nil
	}
	curve, err := loadCurve(ctx, t.source, time.Time{}, t.load.hour)
	if err != nil {
		return err
	}
	if len(curve) == 0 {
		t.report.Reason += "; dates need three weeks of measured load"
		return nil
	}
	day := int(t.load.hour.Sub(curve[0].At.AddDate(0, 0, -1)) / (24 * time.Hour))
	then := curve[min(max(0, day), len(curve)-1)].P50
	d := workload.Reached(headroom*then*t.load.high, curve)
	t.report.P10, t.report.P50, t.report.P90 = d.P10, d.P50, d.P90
	return nil
}

// Workload returns the load that RUN LOAD would run on an instance with the given parameters, and a function that
// compares a replay of it with the primary.
func Workload(ctx context.Context, r *Runner, lease *host.Lease, params map[string]string) (workload.Options,
	func(...*workload.Report) *Fidelity, error) {
	t := &trial{r: r, lease: lease}
	var err error
	if t.options, err = readLoadOptions(params); err == nil {
		t.source, err = r.opts.Source(lease.Source)
	}
	if err == nil {
		t.load, err = r.loadOf(ctx, t.source, lease.Horizon, t.options, false)
	}
	if err != nil {
		return workload.Options{}, nil, err
	}
	o, err := t.workload(ctx)
	return o, t.load.fidelity, err
}

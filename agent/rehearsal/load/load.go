// Package load implements RUN LOAD. It also projects the load that release tests, drills and index advice replay.
package load

import (
	"cmp"
	"context"
	_ "embed" // for go:embed
	"fmt"
	"maps"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/sqlerr"
)

// Request asks for a run of the projected load.
type Request struct {
	Instance string
	Tester   report.Tester
	Duration time.Duration
	Params   map[string]string // the WITH list
}

//go:embed free_connections.sql
var freeConnectionsSQL string

// maxLoadDuration limits a run, because the report is written only at the end.
const maxLoadDuration = 7 * 24 * time.Hour

// Trial is one run of the projected load, or a search for the headroom.
type Trial struct {
	Runner     *rehearsal.Runner
	Options    Options
	Tester     report.Tester
	Lease      *host.Lease
	Source     rehearsal.Source
	Projection *Projection
	step       rehearsal.Progress
	report     *report.Report
}

// Run runs the projected load on an instance. It stores and returns the report.
func Run(ctx context.Context, r *rehearsal.Runner, q Request) (*report.Report, error) {
	o, err := ReadOptions(q.Params)
	if err != nil {
		return nil, err
	}
	if q.Duration < time.Second || q.Duration > maxLoadDuration {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "a load runs for one second to seven days, not for %v",
			q.Duration)
	}

	lease, err := r.Instances.Use(ctx, q.Instance)
	if err != nil {
		return nil, err
	}
	defer lease.Release()

	unreserve, free := r.Reserve(q.Instance)
	if !free {
		return nil, sqlerr.New(sqlerr.ObjectInUse, "a load is already running on predictive instance %q", q.Instance).
			WithHint("Wait for the load to finish (see foreshadow.operations), or cancel its statement. " +
				"To run your own statements alongside the projected load, use WITH (statements = ...).")
	}
	defer unreserve()
	if err := lease.RequireRows(); err != nil {
		return nil, err
	}

	t := &Trial{Runner: r, Options: o, Lease: lease, Tester: q.Tester,
		report: &report.Report{Kind: report.Load, Instance: q.Instance,
			Source: lease.Source, Horizon: lease.Horizon, StartedAt: r.Now().UTC(), Tester: q.Tester}}
	if t.Source, err = r.Source(lease.Source); err != nil {
		return nil, err
	}

	differences, err := lease.Differences(ctx)
	if err != nil {
		return nil, err
	}

	step, ended := r.Instances.Track("load", q.Instance)
	t.step = step
	err = t.run(ctx, q.Duration)
	if ctx.Err() != nil {
		err = sqlerr.From(ctx.Err()) // a partial report would be misleading
	}
	ended(err)
	if err != nil {
		return nil, restore.Explain(err)
	}
	questionVerdict(t.report, differences)
	return t.report, r.Save(t.report)
}

func (t *Trial) run(ctx context.Context, duration time.Duration) (err error) {
	t.step("forecast", 0, 0, "")
	if t.Projection, err = Project(ctx, t.Runner, t.Source, t.Lease.Horizon, t.Options, false); err != nil {
		return err
	}
	o, err := t.Workload(ctx)
	if err != nil {
		return err
	}
	t.step("quiet server", 0, 0, "")
	if t.Options.headroom {
		return t.search(ctx, o, duration)
	}
	o.Duration, o.Goal = duration, &t.Options.goal
	p, err := workload.Run(ctx, o)
	if err == nil {
		t.judge(p)
	}
	return err
}

const headroomSteps = 12

// search finds the headroom. It consists of several short runs at different loads, so its report has no timeline.
func (t *Trial) search(ctx context.Context, o workload.Options, duration time.Duration) error {
	o.Duration = max(duration/headroomSteps, time.Second)
	h, err := workload.FindHeadroom(ctx, o, workload.Search{Goal: t.Options.goal})
	if err != nil {
		return err
	}
	t.judgeHeadroom(h)
	return t.dates(ctx, t.report.Headroom)
}

// Workload returns the options for running the load. Its own role is the tester's, by default Approver. Progress is
// reported in seconds.
func (t *Trial) Workload(ctx context.Context) (workload.Options, error) {
	begun := t.Runner.Now()
	o := workload.Options{Guard: workload.NewGuard(t.Lease, t.Source.SystemID), Workspace: t.Lease.Workspace(),
		Connect: t.connect, Statements: t.Projection.Statements, Groups: t.Projection.groups,
		Factor: t.factor(), Seed: 1, Meter: t.Lease, Horizon: t.Lease.Horizon.Add(-t.Lease.Backdated),
		Calibration: &workload.Calibration{}, Lineages: t.Source.Lineages,
		Roles: instanceRoles{t.Lease, cmp.Or(t.Lease.CloneLogin, Unprivileged(t.Tester.Role))},
		Progress: func(p workload.Progress) {
			done := t.Runner.Now().Sub(begun)
			t.step(phaseOf(p.Factor), int64(done.Seconds()), int64((done + p.Rest).Seconds()), "s")
		}}
	if err := t.addSettings(ctx, &o); err != nil {
		return o, err
	}

	c, err := t.connect(ctx)
	if err != nil {
		return o, err
	}
	defer c.Close(context.WithoutCancel(ctx))
	var free int
	if err := c.QueryRow(ctx, freeConnectionsSQL).Scan(&free); err != nil {
		return o, fmt.Errorf("read how many connections the instance has free: %w", err)
	}
	o.Connections = min(cmp.Or(t.Options.connections, 20), max(1, free))
	return o, nil
}

// addSettings infers settings only once, because the running application does not know those that a migration introduces.
func (t *Trial) addSettings(ctx context.Context, o *workload.Options) (err error) {
	o.Settings = t.Options.Settings
	if t.Projection.InferredSettings == nil {
		if t.Projection.InferredSettings, err = workload.InferSettings(ctx, *o); err != nil {
			return err
		}
	}

	o.Settings = maps.Clone(t.Projection.InferredSettings)
	maps.Copy(o.Settings, t.Options.Settings)
	return nil
}

func (t *Trial) factor() float64 { return cmp.Or(t.Options.Factor, t.Lease.Load, 1) }

func (t *Trial) connect(ctx context.Context) (*pgx.Conn, error) {
	return t.Lease.ConnectForLoad(ctx, Unprivileged(t.Tester.Role), t.Lease.Name)
}

// Unprivileged returns Approver in place of the instance's superuser or an empty role.
func Unprivileged(role string) string {
	if role == "" || role == inside.Owner {
		return inside.Approver
	}
	return role
}

func (t *Trial) dates(ctx context.Context, headroom float64) error {
	if t.Source.Growth == nil || t.Projection.hour.IsZero() || headroom == 0 {
		return nil
	}
	curve, err := GrowthCurve(ctx, t.Source, time.Time{}, t.Projection.hour)
	if err != nil {
		return err
	}
	if len(curve) == 0 {
		t.report.Reason += "; dates need three weeks of measured load"
		return nil
	}
	day := int(t.Projection.hour.Sub(curve[0].At.AddDate(0, 0, -1)) / (24 * time.Hour))
	then := curve[min(max(0, day), len(curve)-1)].P50
	d := workload.Reached(headroom*then*t.Projection.high, curve)
	t.report.P10, t.report.P50, t.report.P90 = d.P10, d.P50, d.P90
	return nil
}

// Workload returns the load of all servers for the parameters of RUN LOAD, and a function that compares a replay of it with
// the primary. The servers share their indexes, so advice must weigh the queries of each.
func Workload(ctx context.Context, r *rehearsal.Runner, lease *host.Lease, params map[string]string) (workload.Options,
	func(...*workload.Report) *report.Fidelity, error) {
	t := &Trial{Runner: r, Lease: lease}
	var err error
	if t.Options, err = ReadOptions(params); err == nil {
		t.Source, err = r.Source(lease.Source)
	}
	if err == nil {
		t.Options.WithStandbys = true
		t.Projection, err = Project(ctx, r, t.Source, lease.Horizon, t.Options, false)
	}
	if err != nil {
		return workload.Options{}, nil, err
	}

	t.Projection.AddStandbys()
	for i := range t.Projection.Statements {
		t.Projection.Statements[i].Rate = t.Projection.TotalRate(i)
	}
	o, err := t.Workload(ctx)
	return o, t.Projection.Fidelity, err
}

// GrowthCurve returns the growth of the load, which determines the amount of WAL to replay.
func GrowthCurve(ctx context.Context, s rehearsal.Source, _, until time.Time) ([]workload.Growth, error) {
	if s.Growth == nil {
		return nil, nil
	}
	from, days, err := s.Growth(ctx, until)
	curve := make([]workload.Growth, len(days))
	for i, q := range days {
		at := from.Add(time.Duration(i+1) * 24 * time.Hour).UTC()
		curve[i] = workload.Growth{At: at, P10: q.P10, P50: q.P50, P90: q.P90}
	}
	return curve, err
}

// Package release implements TEST RELEASE, TEST UPGRADE and TEST SETTINGS. It changes a copy of an instance, and
// judges the effect on the projected load.
package release

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/cluster/pace"
	"foreshadow/forecast/risk"
	"foreshadow/sql/sqlerr"
)

// Request asks for a test of a migration, an upgrade or a change of settings.
type Request struct {
	Instance string
	Role     string // runs the migration; never a superuser
	Tester   rehearsal.Tester
	Script   string
	Upgrade  int               // the major version to upgrade to, instead of Script
	Settings map[string]string // the settings to change, instead of Script
	Params   map[string]string // the WITH list

	command *CommandTest // runs the migration, instead of Script
}

// drainTime is how long the load continues after the migration, so that blocked calls can complete.
const drainTime = 300 * time.Millisecond

// These limit the search for parameters that return as many rows as on the primary. A release test makes only a few
// calls of each statement, and needs fewer sets than a load test.
const (
	calibrationTime = 4 * time.Second
	calibrationSets = 16
)

// release holds the state of a release test. Every statement is called before and after the change on a copy of the
// instance, the candidate. A change of the server also needs an unchanged copy, the baseline.
type release struct {
	Request
	subject             string // names the change in the verdict
	options             releaseOptions
	script              *risk.Script // nil unless the change is a migration
	source              rehearsal.Source
	baseline, candidate *host.Lease
	runs                map[string]*workload.Report // of the load at its forecast rates, by phase
	refused             *pgconn.PgError             // the error that aborted the migration
	refusedStep         int                         // the step that raised it
	holds               []lockHold
	strongest           map[int]*lockTimes // by step
	stopped             bool               // the change failed, so that no load can follow
	binDir              string             // programs of the version to upgrade to
	lap                 time.Time          // end of the last recorded step
	summary             rehearsal.Notes    // durations of the change, for the verdict
	projection          *load.Projection   // the load
	timed               []risk.Measured    // this host's measured speeds
	report              *rehearsal.Report
	runner              *rehearsal.Runner
	step                func(phase string, done, total int64, unit string)

	replay    *workload.Replay        // nil without a load
	before    map[int]*workload.Probe // by statement
	compared  map[int]*comparison     // by statement; empty if the change failed
	saturated bool                    // the host was saturated while slow calls were repeated
	blocks    map[int]string          // by step, how it blocks the load
}

// Check validates a request without running it.
func Check(q Request) error {
	_, err := newRelease(nil, q)
	return err
}

func newRelease(r *rehearsal.Runner, q Request) (t *release, err error) {
	t = &release{Request: q, runner: r, subject: "the migration",
		runs: map[string]*workload.Report{}, compared: map[int]*comparison{}, blocks: map[int]string{},
		report: &rehearsal.Report{Kind: rehearsal.Release, Instance: q.Instance, Tester: q.Tester}}
	t.Role, t.Settings = load.Unprivileged(q.Role), map[string]string{}
	for name, value := range q.Settings {
		t.Settings[strings.ToLower(name)] = value
	}
	switch {
	case q.Upgrade != 0:
		t.report.Kind, t.subject = rehearsal.Upgrade, "the upgrade"
	case len(q.Settings) > 0:
		t.report.Kind, t.subject, err = rehearsal.Settings, "the change", t.checkSettings()
	case q.command != nil:
		t.script = &risk.Script{} // known after the command has run
	default:
		t.script, err = risk.Parse(q.Script)
	}

	options, optionsErr := readReleaseOptions(t.report.Kind, q.Params)
	if optionsErr != nil {
		return nil, optionsErr
	}
	t.options = options
	return t, err
}

// Run applies a change to a copy of an instance and measures its effect on the load. It stores and returns the
// report.
func Run(ctx context.Context, r *rehearsal.Runner, q Request) (*rehearsal.Report, error) {
	t, err := newRelease(r, q)
	if err != nil {
		return nil, err
	}
	t.report.StartedAt = r.Now().UTC()
	step, end := r.Instances.Track(t.report.Kind, q.Instance)
	t.step = step
	err = r.Instances.WithHostDiskGuard(ctx, q.Instance, t.run)
	if ctx.Err() != nil {
		err = sqlerr.From(ctx.Err())
	}
	end(err)
	if err != nil {
		return nil, err
	}
	t.judge(ctx)
	r.SaveTimings(t.timed...)
	return t.report, r.Save(t.report)
}

func (t *release) run(ctx context.Context) (err error) {
	instances := t.runner.Instances
	if t.script == nil {
		if err := t.checkInstance(ctx); err != nil {
			return err
		}
	}
	t.step("copy", 0, 1, "copies")
	if t.candidate, err = instances.Copy(ctx, t.report.Instance); err != nil {
		return err
	}
	defer t.candidate.Release()
	t.report.Source, t.report.Horizon = t.candidate.Source, t.candidate.Horizon
	if t.source, err = t.runner.Source(t.report.Source); err != nil {
		return err
	}
	if err := t.selectLoad(ctx); err != nil {
		return err
	}

	if t.script == nil {
		err = t.testServer(ctx)
	} else {
		err = t.testMigration(ctx)
	}
	if err != nil || t.refused != nil || t.stopped {
		return err
	}
	return t.probeNewVersion(ctx)
}

// prepareReplay chooses the parameters of every statement.
func (t *release) prepareReplay(ctx context.Context) error {
	t.step("parameters", 0, 0, "")
	o, err := t.workload(ctx, t.candidate)
	if err != nil {
		return err
	}
	t.replay, err = workload.NewReplay(ctx, o)
	return err
}

func (t *release) testMigration(ctx context.Context) (err error) {
	if len(t.projection.Statements) == 0 {
		return t.migrate(ctx, 0)
	}
	if err := t.prepareReplay(ctx); err != nil {
		return err
	}
	if err := t.measure(ctx, "baseline", t.candidate); err != nil {
		return err
	}
	if t.before, err = t.probeAll(ctx, "before", t.candidate); err != nil {
		return err
	}
	if err := t.migrateUnderLoad(ctx); err != nil || t.refused != nil || t.stopped {
		return err
	}
	return t.probeAfter(ctx)
}

// workload returns the options of the load on a copy. The load of a migration is rolled back, so that only the
// migration changes the rows between the compared calls.
func (t *release) workload(ctx context.Context, c *host.Lease) (workload.Options, error) {
	l := load.Trial{Runner: t.runner, Options: t.options.load, Lease: c, Source: t.source, Projection: t.projection,
		Tester: t.Tester}
	o, err := l.Workload(ctx)
	o.Duration, o.Connections, o.Progress = t.options.duration, min(o.Connections, t.sessions()), nil
	o.Calibration.Limit, o.Calibration.Sets = calibrationTime, calibrationSets
	o.RollBack = t.script != nil
	return o, err
}

// measure runs the load on a copy at its forecast rates.
func (t *release) measure(ctx context.Context, phase string, c *host.Lease) error {
	o, err := t.workload(ctx, c)
	if err != nil {
		return err
	}
	o.Progress = func(p workload.Progress) {
		t.step(phase, int64(p.Elapsed.Seconds()), int64((p.Elapsed + p.Rest).Seconds()), "s")
	}
	if t.runs[phase], err = t.replay.Run(ctx, o); err != nil {
		return fmt.Errorf("run the load: %w", err)
	}
	return nil
}

func (t *release) migrateUnderLoad(ctx context.Context) error {
	o, err := t.workload(ctx, t.candidate)
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()

	l := load.StartBackground(running, o, t.replay.Run)
	select {
	case <-l.Done:
		return l.Err
	case <-l.Begun:
	}

	before := t.runs["baseline"]
	if err = t.migrate(ctx, float64(before.Server.WAL)/before.Duration.Seconds()); err == nil {
		pace.Sleep(ctx, drainTime)
	}
	stop()
	<-l.Done
	if err != nil || ctx.Err() != nil {
		return errors.Join(err, ctx.Err())
	}
	if l.Report == nil {
		return l.Err
	}
	t.runs["during"] = l.Report
	return nil
}

func (t *release) rate() (sum float64) {
	for _, s := range t.projection.Statements {
		sum += s.Rate
	}
	return sum * cmp.Or(t.options.load.Factor, t.candidate.Load, 1)
}

// sessions returns the number of sessions for the load. It allows 100 ms per call, within limits, because each session
// is a process.
func (t *release) sessions() int { return int(min(20, max(8, t.rate()/10))) }

//go:embed sql
var sqlFiles embed.FS

var sqlFile = catalog.SQLFileReader(sqlFiles)

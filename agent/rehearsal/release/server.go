package release

import (
	"context"
	_ "embed" // for go:embed
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/rehearsal"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// safeSettings holds patterns of the settings that name no file, program, library or host and grant no privilege.
//
//go:embed safe_settings.txt
var safeSettings string

func (t *release) checkSettings() error {
	for name := range t.Settings {
		if !slices.ContainsFunc(strings.Fields(safeSettings), func(pattern string) bool {
			ok, _ := path.Match(pattern, name)
			return ok
		}) {
			return sqlerr.New(sqlerr.InsufficientPrivilege, "setting %q cannot be tested", name).
				WithHint("Settings of the planner, memory, parallelism, WAL, vacuum, locks and timeouts can be tested. " +
					"Settings for files, programs, libraries, logging, networking and security cannot.")
		}
	}
	return nil
}

// CheckUpgrade returns an error unless a major version is installed on the agent's host.
func CheckUpgrade(r *rehearsal.Runner, major int) error {
	if postgres.FindUpgrade(major, r.UpgradeBin) == "" {
		return errNotInstalled(major)
	}
	return nil
}

func errNotInstalled(major int) error {
	return sqlerr.New(sqlerr.ObjectNotInState, "PostgreSQL %d is not installed on the instance's host", major).
		WithHint("Install postgresql-%d (Debian) or postgresql%[1]d-server and postgresql%[1]d-contrib (RPM), or set "+
			"instances.upgrade-bin to the directory of its pg_upgrade. A pod needs it in instances.image.", major)
}

// checkInstance rejects a version or a setting that does not suit the instance, before anything is copied.
func (t *release) checkInstance(ctx context.Context) error {
	l, err := t.runner.Instances.Use(ctx, t.Instance)
	if err != nil {
		return err
	}
	defer l.Release()
	if t.Upgrade != 0 {
		if t.binDir, err = l.Host.FindUpgrade(ctx, t.Upgrade, t.runner.UpgradeBin); err != nil {
			return err
		}
		if t.binDir == "" {
			return errNotInstalled(t.Upgrade)
		}
	}

	conn, err := l.Connect(ctx, l.Name)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	var major int
	if err := conn.QueryRow(ctx, "SELECT current_setting('server_version_num')::int / 10000").Scan(&major); err != nil {
		return err
	}
	if t.Upgrade != 0 && t.Upgrade <= major {
		return sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q already runs PostgreSQL %d", l.Name, major).
			WithHint("Name a later version. New instances run the primary's version if it is installed, unless pg-bin is set.")
	}
	if _, err := conn.Exec(ctx, sqlFile("settings_try"), t.Settings); err != nil {
		return userError(err)
	}
	problems, err := catalog.Rows[struct{ Message, Hint string }](ctx, conn, sqlFile("settings_check"), t.Settings,
		l.Memory)
	if len(problems) > 0 {
		return sqlerr.New(sqlerr.InvalidParameterValue, "%s", problems[0].Message).WithHint("%s", problems[0].Hint)
	}
	return userError(err)
}

// checkCandidate makes the checks that need the copy, before any load runs.
func (t *release) checkCandidate(ctx context.Context) (err error) {
	c := t.candidate
	if c.Sample && (t.Upgrade != 0 && t.Upgrade < 18 || t.Settings["default_statistics_target"] != "") {
		return sqlerr.New(sqlerr.ObjectNotInState, "this test needs ANALYZE, which would discard the statistics of a sample").
			WithHint("Create an instance with fidelity = full.")
	}
	for name, value := range t.Settings { // ALTER SYSTEM checks the value, which has no effect before the restart
		if err == nil {
			err = c.Exec(ctx, inside.Owner, c.Name, "ALTER SYSTEM SET "+quote.Ident(name)+" = "+quote.Literal(value))
		}
	}
	return userError(err)
}

// userError passes on an error of PostgreSQL that cannot contain row values.
func userError(err error) error {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return sqlerr.New(e.Code, "%s", e.Message).WithHint("%s", e.Hint)
	}
	return err
}

// testServer compares the statements before and after an upgrade or a change of settings.
func (t *release) testServer(ctx context.Context) (err error) {
	if err := t.checkCandidate(ctx); err != nil {
		return err
	}
	if len(t.projection.Statements) == 0 {
		return t.changeServer(ctx)
	}
	t.step("baseline copy", 0, 1, "copies")
	if t.baseline, err = t.runner.Instances.Copy(ctx, t.Instance); err != nil {
		return err
	}
	defer t.baseline.Release()
	if err := t.prepareReplay(ctx); err != nil {
		return err
	}

	// The calls on the baseline enclose those on the candidate, so they see every result that changes with time.
	early, err := t.probeAll(ctx, "baseline", t.baseline)
	if err != nil {
		return err
	}
	if t.before, err = t.probeAll(ctx, "before", t.candidate); err != nil {
		return err
	}
	if err := t.changeServer(ctx); err != nil || t.stopped {
		return err
	}
	if err := t.probeAfter(ctx); err != nil {
		return err
	}
	late, err := t.probeAll(ctx, "results", t.baseline)
	if err != nil {
		return err
	}

	failed := false
	for i := range late {
		t.compared[i].compareResults(early[i], late[i])
		failed = failed || t.judgeStatement(t.compared[i]).verdict == rehearsal.Fail
	}
	if failed {
		return nil
	}
	return t.checkCapacity(ctx)
}

func (t *release) changeServer(ctx context.Context) error {
	t.lap = time.Now()
	if t.Upgrade != 0 {
		return t.upgrade(ctx)
	}
	return t.applySettings(ctx)
}

// checkCapacity runs the load on both copies, and checks that the changed server completes as many calls.
func (t *release) checkCapacity(ctx context.Context) error {
	if err := t.measure(ctx, "baseline", t.baseline); err != nil {
		return err
	}
	if err := t.measure(ctx, "load", t.candidate); err != nil {
		return err
	}

	before, after := t.runs["baseline"], t.runs["load"]
	if lost := before.Calls - before.Errors - (after.Calls - after.Errors); lost > max(5, before.Calls/20) {
		step := rehearsal.NewCheck("load", rehearsal.Fail,
			fmt.Sprintf("%d more of %d calls failed or were not answered", lost, after.Intended))
		if after.Server.Saturated {
			step.Verdict, step.Detail = rehearsal.Unknown, step.Detail+", but the host was saturated"
		}
		t.report.Steps = append(t.report.Steps, step)
	}
	return nil
}

// record adds a step that ends now and began when the previous one ended.
func (t *release) record(name, text, verdict, detail string) {
	s := rehearsal.NewStep(name, time.Since(t.lap))
	s.Text, s.Verdict, s.Detail = text, verdict, detail
	t.report.Steps, t.lap = append(t.report.Steps, s), time.Now()
	t.step(name, int64(len(t.report.Steps)), 0, "steps")
}

func (t *release) applySettings(ctx context.Context) error {
	overrides, err := rehearsal.OwnerRows[struct{ Name, Note string }](ctx, t.candidate, sqlFile("settings_overrides"),
		slices.Collect(maps.Keys(t.Settings)))
	for _, n := range overrides {
		t.record("setting", n.Name+" = "+quote.Literal(t.Settings[n.Name]), "", n.Note)
	}
	if err = errors.Join(err, t.candidate.Stop(ctx)); err != nil {
		return err
	}
	if err := t.candidate.Start(ctx); sqlerr.Code(err) == host.ErrUnreachable.Code {
		return err
	} else if err != nil {
		t.stopped = true
		t.record("restart", "", rehearsal.Fail, err.Error())
		return ctx.Err()
	}
	t.record("restart", "", "", "")
	return t.analyze(ctx)
}

func (t *release) upgrade(ctx context.Context) error {
	c := t.candidate
	initArgs, primaryInitArgs, err := t.checkUpgradeTarget(ctx)
	if err != nil {
		return err
	}

	old, err := rehearsal.OwnerRows[struct {
		Known    []string
		Settings restore.ServerSettings
	}](ctx, c, sqlFile("upgrade_before"))
	if err == nil {
		err = userError(c.ExecEverywhere(ctx, sqlFile("upgrade_guard")))
	}
	t.lap = time.Now() // a real upgrade does not need these preparations
	if err = errors.Join(err, c.Stop(ctx)); err != nil {
		return err
	}
	t.record("stop", "", "", "")
	var began time.Time
	args := []string{"--" + t.options.mode, "--jobs=" + strconv.Itoa(t.options.jobs)}
	rejection, err := c.Upgrade(ctx, host.Upgrade{BinDir: t.binDir, InitArgs: initArgs, Args: args},
		func(name, output string) {
			if began.IsZero() {
				t.record(name, "", "", primaryInitArgs)
				began = t.lap
			} else {
				t.record("pg_upgrade", name, "", strings.TrimPrefix(output, "ok"))
			}
		})
	if rejection != "" {
		t.stopped = true
		t.record("pg_upgrade", "", rehearsal.Fail, rejection)
		return nil
	}
	if err != nil {
		return err
	}
	command := "pg_upgrade " + strings.Join(args, " ")
	t.lap, t.summary = began, rehearsal.Notes{command + " took " + units.Duration(time.Since(began))}
	t.record("total", command, "", "")
	if err := c.Start(ctx); err != nil {
		return err
	}
	t.record("start", "", "", "")
	if err := errors.Join(c.ExecEverywhere(ctx, sqlFile("upgrade_unguard")),
		c.Exec(ctx, inside.Owner, c.Name, old[0].Settings.SQL())); err != nil {
		return err
	}
	findings, err := rehearsal.OwnerRows[struct{ Phase, Object, Verdict, Detail string }](ctx, c,
		sqlFile("upgrade_findings"),
		old[0].Settings, old[0].Known)
	for _, f := range findings {
		t.record(f.Phase, f.Object, f.Verdict, f.Detail)
	}
	return errors.Join(err, t.analyze(ctx))
}

// analyze collects new statistics if the change needs them. A sample keeps those that pg_upgrade has transferred.
func (t *release) analyze(ctx context.Context) error {
	if t.Upgrade == 0 && t.Settings["default_statistics_target"] == "" || t.candidate.Sample {
		return nil
	}
	err := t.candidate.Exec(ctx, inside.Owner, t.candidate.Name, "ANALYZE")
	if e, ok := errors.AsType[*pgconn.PgError](err); ok { // for example, version 17 restricts an index function's search_path
		t.record("analyze", "ANALYZE", rehearsal.Fail, refusal(e))
		return nil
	}
	t.summary = append(t.summary, "ANALYZE took "+units.Duration(time.Since(t.lap)))
	t.record("analyze", "ANALYZE", "", "")
	return err
}

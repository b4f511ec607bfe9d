package orchestrator_test

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

func TestClockShowsHorizon(t *testing.T) {
	t.Parallel()
	if postgres.FindClockLibrary() == "" {
		t.Fatal("datefudge is not installed: run make setup")
	}
	p := small(t)
	dir := filepath.Join(pgtest.Dir(t), "instances")
	open := func(library func() string) *orchestrator.Orchestrator {
		return newOrchestrator(t, p, func(o *orchestrator.Options) { o.Dir, o.ClockLibrary = dir, library })
	}
	o := open(nil)
	c := build(t, o, "ahead", nil)
	last := c.Horizon
	check := func(where string, connect func(context.Context, string) (*pgx.Conn, error)) {
		t.Helper()
		conn, err := connect(within(t), "ahead")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close(t.Context())

		var created, today time.Time
		if err := conn.QueryRow(within(t), "INSERT INTO public.children (parent) VALUES (1) "+
			"RETURNING created_at, CURRENT_DATE").Scan(&created, &today); err != nil {
			t.Fatal(err)
		}
		if created.Before(last) || created.After(c.Horizon.Add(time.Hour)) || today.Sub(c.Horizon).Abs() > 2*day {
			t.Errorf("%s: the default is %s and the date %s, want shortly after %s", where, created, today, last)
		}
		last = created

		// The timeout has to interrupt a wait.
		_, err = conn.PgConn().Exec(within(t), "SET statement_timeout = 50; SELECT pg_sleep(30)").ReadAll()
		if err == nil || !strings.Contains(err.Error(), sqlerr.QueryCanceled) {
			t.Errorf("%s: statement_timeout gives %v, want SQLSTATE 57014", where, err)
		}
	}
	copied, err := o.Servers.Copy(within(t), "ahead")
	if err != nil {
		t.Fatal(err)
	}
	defer copied.Release()
	check("copy", copied.Connect)
	if err := copied.Kill(within(t)); err != nil {
		t.Fatal(err)
	}
	if err := copied.Start(within(t)); err != nil {
		t.Fatal(err)
	}
	check("copy after a crash", copied.Connect)
	copied.Release()
	if err := o.Close(); err != nil {
		t.Fatal(err)
	}

	o = open(nil)
	lease, err := o.Servers.Use(within(t), "ahead")
	if err != nil {
		t.Fatal(err)
	}
	check("after a restart of the agent", lease.Connect)
	lease.Release()
	if start := startMessages(t, o, "ahead"); strings.Contains(start, "now()") {
		t.Errorf("unexpected notice in %q", start)
	}
	if err := o.Close(); err != nil {
		t.Fatal(err)
	}

	o = open(func() string { return "" })
	if start := startMessages(t, o, "ahead"); !strings.Contains(start, "datefudge is not installed") {
		t.Errorf("no notice of the missing library in %q", start)
	}
}

// startMessages returns what a client receives when it connects.
func startMessages(t *testing.T, o *orchestrator.Orchestrator, name string) string {
	t.Helper()
	c, err := o.Dial(within(t), name, "postgres", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Conn.Close() }()
	return string(c.Start)
}

func TestPlanShiftsTheClockOnlyWhenSafe(t *testing.T) {
	t.Parallel()
	p := small(t)
	library := "datefudge.so"
	o := newOrchestrator(t, p, func(o *orchestrator.Options) { o.ClockLibrary = func() string { return library } })
	propose := func(horizon time.Duration, clock, want, reason, code string) plan.InstanceConfig {
		t.Helper()
		r := plan.Request{Name: "n", Source: "shop", Horizon: horizon}
		if clock != "" {
			r.Params = map[string]string{"clock": clock}
		}
		c, err := o.Planner.Plan(within(t), r)
		if code != "" && sqlerr.Code(err) != code || code == "" && (err != nil || c.Clock != want ||
			!strings.Contains(c.ClockReason, reason) || (reason == "") != (c.ClockReason == "")) {
			t.Errorf("clock = %q: got %q (%s), %v; want %q (%s), SQLSTATE %q",
				clock, c.Clock, c.ClockReason, err, want, reason, code)
		}
		return c
	}
	shifted := propose(day, "", "horizon", "", "")
	propose(day, "REAL", "real", "", "")
	propose(0, "", "", "", "")
	propose(0, "horizon", "", "", sqlerr.InvalidParameterValue)
	backdated := propose(day, "application", "application", "", "")
	propose(0, "application", "", "", sqlerr.InvalidParameterValue)
	propose(day*3/2, "application", "", "", sqlerr.FeatureNotSupported)
	propose(day, "soon", "", "", sqlerr.InvalidParameterValue)

	p.Exec(t, p.db, "CREATE VIEW due AS SELECT * FROM children WHERE created_at <= now()")
	propose(day, "", "horizon", "", "")
	p.Exec(t, p.db, "GRANT SELECT ON due TO PUBLIC")
	propose(day, "", "real", "due may hide rows", "")
	propose(day, "horizon", "horizon", "", "")

	p.Exec(t, p.db, `CREATE FUNCTION released(at timestamptz) RETURNS boolean LANGUAGE sql AS 'SELECT at <= CURRENT_DATE';
		CREATE POLICY embargo ON children USING (released(created_at))`)
	propose(day, "", "real", "embargo", "")
	propose(day, "horizon", "", "", sqlerr.FeatureNotSupported)
	if err := o.Create(within(t), shifted, "hash", 1); sqlerr.Code(err) != sqlerr.ObjectNotInState {
		t.Errorf("a build with a policy that is newer than its plan gives %v, want SQLSTATE %q",
			err, sqlerr.ObjectNotInState)
	}

	propose(day, "application", "", "", sqlerr.FeatureNotSupported)
	backdated.Name = "backdated"
	if err := o.Create(within(t), backdated, "other", 2); sqlerr.Code(err) != sqlerr.FeatureNotSupported {
		t.Errorf("backdating with a newer policy: got %v, want a refusal", err)
	}

	library = ""
	propose(day, "", "real", "datefudge", "")
	propose(day, "horizon", "", "", sqlerr.FeatureNotSupported)
}

package orchestrator_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/orchestrator/registry"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// smallSQL is a source that builds quickly.
const smallSQL = `CREATE TABLE parents (id serial PRIMARY KEY, name text UNIQUE);
	CREATE TABLE children (id smallserial PRIMARY KEY, parent integer REFERENCES parents, created_at timestamptz DEFAULT now());
	INSERT INTO parents (name) SELECT 'p' || i FROM generate_series(1, 100) i;
	INSERT INTO children (parent) SELECT 1 + i % 100 FROM generate_series(1, 1000) i;`

// small is a source with a projection.
func small(t testing.TB) *primary {
	p := newPrimary(t, smallSQL)
	p.growth = map[string]float64{"public.parents": 150, "public.children": 1700}
	return p
}

//suite:core
func TestPlanIsCanonical(t *testing.T) {
	t.Parallel()
	p := small(t)
	o := newOrchestrator(t, p, func(o *orchestrator.Options) { o.CPU, o.Memory = 2, 1<<30 })
	var texts []string
	for range 5 {
		c, err := o.Planner.Plan(within(t), plan.Request{Name: "n", Source: "shop", Horizon: 32 * day,
			Params: map[string]string{"quantile": "0.9", "ttl": "2 hours", "max_size": "2GB"}})
		if err != nil {
			t.Fatal(err)
		}
		raw, err := json.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, string(raw))
		back, err := plan.ParseConfig(string(raw))
		if again, _ := json.Marshal(back); err != nil || string(again) != string(raw) {
			t.Errorf("parsed plan = %s, %v; want %s", again, err, raw)
		}
	}

	for _, text := range texts[1:] {
		if text != texts[0] {
			t.Errorf("plans differ:\n%s\n%s", text, texts[0])
		}
	}

	for _, part := range []string{`"horizon":"2026-12-24T12:00:00Z"`, `"ttl_seconds":7200`,
		`"relation":"public.children","rows_now":850,"rows":3400`, `"max_bytes":2147483648`, `"lsn":"0/1000"`} {
		if !strings.Contains(texts[0], part) {
			t.Errorf("no %s in %s", part, texts[0])
		}
	}

	if old, err := plan.ParseConfig(`{"name":"n","network_configuration":{"listen":"unix socket","approvers_read":true}}`); err != nil || old.NetworkConfiguration.ApproversOwn {
		t.Errorf("older plan = %+v, %v; want ApproversOwn unset", old.NetworkConfiguration, err)
	}
	if _, err := plan.ParseConfig(`{"title": "x"}`); err == nil {
		t.Error("an unknown field was accepted")
	}
}

//suite:core
func TestBadRequestsAreRefused(t *testing.T) {
	t.Parallel()
	p := small(t)
	p.bytes = 3 << 30
	o := newOrchestrator(t, p,
		func(o *orchestrator.Options) {
			o.Disk = func() (free, all int64, err error) { return 5 << 30, 50 << 30, nil }
		})

	for _, c := range []struct {
		name    string
		horizon time.Duration
		params  map[string]string
		code    string
	}{
		{"Bad", day, nil, "42602"}, {"", day, nil, "42602"}, {"1a", day, nil, "42602"},
		{strings.Repeat("a", 64), day, nil, "42602"},
		{"postgres", day, nil, "42602"}, {"shop", day, nil, "42710"},
		{"a", -day, nil, "22023"}, {"a", time.Millisecond, nil, "22023"},
		{"a", 36500 * day, nil, "22023"},
		{"a", day, map[string]string{"colour": "red"}, "22023"},
		{"a", day, map[string]string{"quantile": "2"}, "22023"},
		{"a", day, map[string]string{"fidelity": "sample", "share": "2"}, "22023"},
		{"a", day, map[string]string{"share": "0.1"}, "22023"},
		{"a", day, map[string]string{"fidelity": "x"}, "22023"},
		{"a", day, map[string]string{"backend": "kubernetes"}, "0A000"},
		{"a", day, map[string]string{"load": "on"}, "22023"},
		{"a", day, map[string]string{"ttl": "-1 hour"}, "22023"},
		{"a", day, map[string]string{"max_size": "much"}, "22023"},
		{"a", day, map[string]string{"max_size": "900TB"}, "22023"},
		{"a", day, map[string]string{"cpu": "0"}, "22023"}, {"a", day, map[string]string{"memory": "1MB"},
			"22023"}, {"a", day, map[string]string{"seed": "x"}, "22023"},
		{"a", day, map[string]string{"max_size": "4GB"}, "53400"}, {"a", day, nil, "53100"},
	} {
		_, err := o.Planner.Plan(within(t), plan.Request{Name: c.name, Source: "shop", Horizon: c.horizon,
			Params: c.params})
		e := sqlerr.From(err)
		if err == nil || e.Code != c.code {
			t.Errorf("Plan(%+v) = %v, want SQLSTATE %s", c, err, c.code)
		} else if e.Hint == "" && !strings.Contains(e.Message, "limit of") {
			t.Errorf("%+v: no hint with %v", c, err)
		}
	}

	if _, err := o.Planner.Plan(within(t),
		plan.Request{Name: "a", Horizon: day, AsOf: history.AsOf{Time: now}}); sqlerr.Code(err) != "42601" {
		t.Errorf("horizon and past: %v, want SQLSTATE 42601", err)
	}
	if _, err := o.Planner.Plan(within(t),
		plan.Request{Name: "a", AsOf: history.AsOf{Time: now.Add(-time.Hour)}}); sqlerr.Code(err) != sqlerr.SnapshotTooOld {
		t.Errorf("past without history: %v, want SQLSTATE %q", err, sqlerr.SnapshotTooOld)
	}

	for _, name := range []string{"none", "x"} {
		if _, err := o.Dial(within(t), name, "postgres", nil); sqlerr.Code(err) != "42704" {
			t.Errorf("dial %s: %v, want SQLSTATE 42704", name, err)
		}
		if err := o.Drop(within(t), name); sqlerr.Code(err) != "42704" {
			t.Errorf("drop %s: %v, want SQLSTATE 42704", name, err)
		}
		if err := alter(within(t), o, name, map[string]string{"ttl": "1 day"}); sqlerr.Code(err) != "42704" {
			t.Errorf("alter %s: %v, want SQLSTATE 42704", name, err)
		}
	}
}

func TestInstanceSurvivesRestartsObeysLimitsAndExpires(t *testing.T) {
	t.Parallel()
	p := small(t)
	dir := filepath.Join(pgtest.Dir(t), "instances")
	var clock sync.Mutex
	at := now
	opts := func(o *orchestrator.Options) {
		o.Dir, o.CheckEvery, o.MaxConnections = dir, 20*time.Millisecond, 2
		o.Now = func() time.Time { clock.Lock(); defer clock.Unlock(); return at }
	}
	o := newOrchestrator(t, p, opts)
	c := build(t, o, "one", nil)
	ctx := within(t)
	if err := o.Create(ctx, c, "hash of one", 1); err != nil {
		t.Errorf("repeated Create = %v, want success", err)
	}
	if err := o.Create(ctx, c, "another hash", 2); sqlerr.Code(err) != "42710" {
		t.Errorf("name taken: %v, want SQLSTATE 42710", err)
	}
	if _, err := o.Planner.Plan(ctx, plan.Request{Name: "one", Horizon: day}); sqlerr.Code(err) != "42710" {
		t.Errorf("plan of a taken name: %v, want SQLSTATE 42710", err)
	}
	first, second := enter(t, o, "one", "postgres"), enter(t, o, "one", "postgres")
	if _, err := o.Dial(ctx, "one", "postgres", nil); sqlerr.Code(err) != "53300" {
		t.Errorf("third connection: %v, want SQLSTATE 53300", err)
	}
	if _, err := o.Dial(ctx, "one", "foreshadow_instance_owner", nil); err == nil {
		t.Error("a client connected as the owner, want a refusal")
	}
	query(t, first, "CREATE TEMP TABLE x (a int)")
	_ = first.Close(ctx)
	_ = second.Close(ctx)
	query(t, enter(t, o, "one", "postgres"), "DELETE FROM children WHERE id = 1")
	withoutApprover(t, dir, "one")
	if got := query(t, enter(t, o, "one", "foreshadow_approver"), "SELECT count(*) > 0 FROM children"); got[0] != "t" {
		t.Errorf("an approver reads %v, want t", got)
	}

	// a restart of the agent
	if err := o.Close(); err != nil {
		t.Fatal(err)
	}
	o = newOrchestrator(t, p, opts)
	running, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- o.Run(running) }()
	if got := query(t, enter(t, o, "one", "postgres"), "SELECT count(*) FROM children"); got[0] != "1699" {
		t.Errorf("after a restart %v children, want 1699", got)
	}
	if err := o.Create(ctx, c, "hash of one", 1); err != nil {
		t.Errorf("repeated Create after a restart = %v, want success", err)
	}
	if len(o.Registry.Reports()) == 0 {
		t.Error("the report is lost")
	}

	// a crash of the instance
	crash(t, filepath.Join(dir, "data", "one"))
	pacetest.Eventually(t, "the crashed instance accepts connections", func() bool {
		conn, err := o.Dial(ctx, "one", "postgres", nil)
		if err == nil {
			_ = conn.Conn.Close()
		}
		return err == nil
	})

	// limits
	if err := alter(ctx, o, "one", map[string]string{"fidelity": "full"}); sqlerr.Code(err) != "22023" {
		t.Errorf("alter fidelity: %v, want SQLSTATE 22023", err)
	}
	writer := enter(t, o, "one", "postgres")
	query(t, writer, "BEGIN; DELETE FROM children")
	if err := alter(ctx, o, "one", map[string]string{"max_size": "2MB", "ttl": "1 day"}); err != nil {
		t.Fatal(err)
	}
	if _, err := writer.Exec(ctx, "COMMIT").ReadAll(); err == nil {
		t.Error("an open transaction committed above max_size, want an error")
	}
	<-writer.CleanupDone()
	conn := enter(t, o, "one", "postgres")
	if _, err := conn.Exec(ctx, "DELETE FROM children").ReadAll(); err == nil || !strings.Contains(err.Error(), "25006") {
		t.Errorf("a write above max_size: %v, want SQLSTATE 25006", err)
	}
	if got := o.Registry.List()[0]; !got.ExpiresAt.Equal(now.Add(24*time.Hour)) || got.MaxSize != 2<<20 ||
		!strings.Contains(got.Message, "max_size") {
		t.Errorf("listed as %+v, want the new ttl and max_size, and a message about the size", got)
	}
	clock.Lock()
	at = now.Add(25 * time.Hour)
	clock.Unlock()
	pacetest.Eventually(t, "the instance has expired", func() bool { return len(o.Registry.List()) == 0 })
	if rest := leftovers(t, dir); len(rest) > 0 {
		t.Errorf("remaining files = %v, want none", rest)
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// crash kills the server of a data directory.
func crash(t testing.TB, dir string) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, "postmaster.pid"))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.SplitN(string(b), "\n", 2)[0])
	if err != nil || pid < 2 {
		t.Fatalf("pid %d: %v", pid, err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
}

func TestInterruptedBuildsLeaveNothing(t *testing.T) {
	t.Parallel()
	p := small(t)
	dir := filepath.Join(pgtest.Dir(t), "instances")
	o := newOrchestrator(t, p, func(o *orchestrator.Options) { o.Dir = dir })
	ctx, cancel := context.WithCancel(within(t))
	reached, proceed := make(chan struct{}), make(chan struct{})
	p.before = func(ctx context.Context) { // holds the build until it is broken off or goes on
		select {
		case reached <- struct{}{}:
			select {
			case <-ctx.Done():
			case <-proceed:
			}
		case <-ctx.Done():
		case <-proceed:
		}
	}

	for _, c := range []struct {
		name string
		stop func()
		code string
	}{
		{"canceled by name", func() { _ = o.Cancel("broken") }, "57014"},
		{"dropped", func() { _ = o.Drop(within(t), "broken") }, "57014"},
		{"canceled", cancel, "57014"},
		{"crashed", func() { crash(t, filepath.Join(dir, "data", "broken")); close(proceed) }, ""},
	} {
		config, err := o.Planner.Plan(within(t), plan.Request{Name: "broken", Source: "shop", Horizon: 30 * day})
		if err != nil {
			t.Fatal(err)
		}
		building := ctx
		if c.name == "crashed" {
			building = within(t)
		}

		outcome := make(chan error, 1)
		go func() { outcome <- o.Create(building, config, "hash", 1) }()
		<-reached
		if st := o.Registry.List()[0].State; st != registry.Building {
			t.Errorf("state is %s, want building", st)
		}

		if _, err := o.Dial(within(t), "broken", "postgres", nil); sqlerr.Code(err) != "57P03" {
			t.Errorf("dial while building: %v, want SQLSTATE 57P03", err)
		}
		c.stop()
		err = <-outcome
		if err == nil || (c.code != "" && sqlerr.Code(err) != c.code) {
			t.Errorf("%s: %v, want an error with SQLSTATE %q", c.name, err, c.code)
		}
		if rest := leftovers(t, dir); len(rest) > 0 {
			t.Errorf("%s left %v, want no files", c.name, rest)
		}
	}

	for _, op := range o.Operations.List() {
		if !op.Finished {
			t.Errorf("operation = %+v, want it finished", op)
		}
	}
}

func TestBuildAboveMaxSizeFailsAndFreesItsName(t *testing.T) {
	t.Parallel()
	p := small(t)
	dir := filepath.Join(pgtest.Dir(t), "instances")
	o := newOrchestrator(t, p, func(o *orchestrator.Options) { o.Dir = dir })
	config, err := o.Planner.Plan(within(t), plan.Request{Name: "big", Source: "shop", Horizon: 30 * day})
	if err != nil {
		t.Fatal(err)
	}

	config.StorageCapacity.Estimate, config.StorageCapacity.Max = 1<<20, 2<<20
	if err := o.Create(within(t), config, "h", 1); sqlerr.Code(err) != "53400" {
		t.Errorf("above max_size: %v, want SQLSTATE 53400", err)
	}
	if rest := leftovers(t, dir); len(rest) > 0 {
		t.Errorf("remaining files = %v, want none", rest)
	}
	if got := o.Registry.List(); len(got) != 1 || got[0].State != registry.Failed ||
		!strings.Contains(got[0].Message, "max_size") {
		t.Errorf("instances = %+v, want one that failed because of max_size", got)
	}

	if _, err := o.Dial(within(t), "big", "postgres", nil); sqlerr.Code(err) != "55000" {
		t.Errorf("dial a failed one: %v, want SQLSTATE 55000", err)
	}
	build(t, o, "big", nil) // the name is free again
	if err := o.Drop(within(t), "big"); err != nil || len(o.Registry.List()) != 0 {
		t.Errorf("drop: %v, left %v; want no instance", err, o.Registry.List())
	}
	if rest := leftovers(t, dir); len(rest) > 0 {
		t.Errorf("left after a drop: %v", rest)
	}
}

func TestHalfBuiltIsSweptAtStart(t *testing.T) {
	t.Parallel()
	p := small(t)
	dir := filepath.Join(pgtest.Dir(t), "instances")
	o := newOrchestrator(t, p, func(o *orchestrator.Options) { o.Dir = dir })
	c := build(t, o, "half", nil)
	if err := o.Close(); err != nil {
		t.Fatal(err)
	}

	path := filepath.Join(dir, "records", "half.json")
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(string(raw), `"state": "ready"`, `"state": "building"`, 1)),
		0o600); err != nil {
		t.Fatal(err)
	}

	o = newOrchestrator(t, p, func(o *orchestrator.Options) { o.Dir = dir })
	if rest := leftovers(t, dir); len(rest) > 0 || len(o.Registry.List()) > 0 {
		t.Errorf("files = %v, instances = %v; want none", rest, o.Registry.List())
	}
	if err := o.Create(within(t), c, "hash of half", 1); err != nil {
		t.Errorf("Create after the cleanup = %v, want success", err)
	}
}

func TestExhaustedKeyUsesGapsOrNamesTheColumn(t *testing.T) {
	t.Parallel()
	p := small(t)
	p.Exec(t, p.db, "UPDATE children SET id = id + 31700")
	o := newOrchestrator(t, p, nil)
	build(t, o, "gaps", nil)
	if got := query(t, enter(t, o, "gaps", "postgres"),
		"SELECT count(*), min(id), max(id) FROM children"); got[0] != "1700|1|32700" {
		t.Errorf("count and range of the keys = %v, want 1700|1|32700", got)
	}

	found := false
	for _, r := range o.Registry.Reports() {
		found = found || r.CheckName == "key space" && r.Relation == "public.children"
	}
	if !found {
		t.Error("the report does not say that the key runs out")
	}

	p.growth["public.children"] = 40000
	config, err := o.Planner.Plan(within(t), plan.Request{Name: "over", Source: "shop", Horizon: 30 * day})
	if err != nil {
		t.Fatal(err)
	}
	err = o.Create(within(t), config, "h", 1)
	if e := sqlerr.From(err); e.Code != "22003" || !strings.Contains(e.Message, "public.children.id") ||
		!strings.Contains(e.Hint, "limits_forecast") {
		t.Errorf("keys run out: %v, want SQLSTATE 22003 with the column and a hint", err)
	}
}

func TestCancelInterruptsAnIndexBuild(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, smallSQL+`CREATE FUNCTION slow(v integer) RETURNS integer IMMUTABLE LANGUAGE plpgsql AS
		$$BEGIN IF current_database() = 'halfway' THEN PERFORM pg_catalog.pg_sleep(3600); END IF; RETURN v; END$$;
		CREATE INDEX slow_idx ON parents (slow(id));`)
	p.growth = map[string]float64{"public.parents": 150, "public.children": 1700}
	dir := filepath.Join(pgtest.Dir(t), "instances")
	o := newOrchestrator(t, p, func(o *orchestrator.Options) { o.Dir, o.Now = dir, time.Now })
	config, err := o.Planner.Plan(within(t), plan.Request{Name: "halfway", Source: "shop", Horizon: 30 * day})
	if err != nil {
		t.Fatal(err)
	}

	outcome := make(chan error, 1)
	go func() { outcome <- o.Create(within(t), config, "hash", 1) }()
	var op registry.Operation
	pacetest.Eventually(t, "the slow index is being built", func() bool {
		for _, op = range o.Operations.List() {
		}
		return op.Message == "slow_idx" || op.Finished
	})
	if left, ok := op.ETA(); op.Phase != "indexes and constraints" || op.Done == 0 || op.Done >= op.Total || !ok || left <= 0 {
		t.Errorf("no remaining time in the phase of the indexes: %+v", op)
	}

	since := time.Now()
	if err := o.Cancel("halfway"); err != nil {
		t.Fatal(err)
	}
	if err := <-outcome; sqlerr.Code(err) != "57014" {
		t.Errorf("canceled: %v, want SQLSTATE 57014", err)
	}
	t.Logf("canceled in %s", time.Since(since))
	if rest := leftovers(t, dir); len(rest) > 0 {
		t.Errorf("remaining files = %v, want none", rest)
	}
}

// withoutApprover makes an instance one of release 1, which had no role for approvers.
func withoutApprover(t *testing.T, dir, name string) {
	t.Helper()
	sockets, err := filepath.Glob(filepath.Join(dir, "run", "*"))
	if err != nil || len(sockets) != 1 {
		t.Fatalf("sockets %v, %v; want one", sockets, err)
	}
	owner, err := pgx.Connect(within(t), "host="+sockets[0]+" user=foreshadow_instance_owner dbname="+name)
	if err != nil {
		t.Fatal(err)
	}
	defer owner.Close(within(t))
	if _, err := owner.Exec(within(t), "ALTER ROLE foreshadow_approver RENAME TO nobody"); err != nil {
		t.Fatal(err)
	}
}

package release

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/host/hosttest"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/environment"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// upgradeBinEnv is the agent's variable for the programs of other versions.
const upgradeBinEnv = "FORESHADOW_INSTANCES_UPGRADE_BIN"

func newTestRunner(t *testing.T, i rehearsal.Instances) *rehearsal.Runner {
	r, err := rehearsal.New(rehearsal.Options{Dir: filepath.Join(pgtest.Dir(t), "reports"), Instances: i,
		UpgradeBin: os.Getenv(upgradeBinEnv),
		Source: func(string) (rehearsal.Source, error) {
			return rehearsal.Source{SystemID: "1", Predictor: noLoad{}}, nil
		}})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func shortLoad(statements string) map[string]string {
	if statements == "" {
		return nil
	}
	return map[string]string{"duration": "300ms", "only_statements": "on", "statements": statements}
}

// hasStep reports whether a step contains text in the form "phase|text|verdict|detail".
func hasStep(p *report.Report, text string) bool {
	return slices.ContainsFunc(p.StepRows(), func(s report.Step) bool {
		return strings.Contains(strings.Join([]string{s.Phase, s.Text, s.Verdict, s.Detail}, "|"), text)
	})
}

func TestUnsafeSettingsAreRefused(t *testing.T) {
	t.Parallel()
	r := &rehearsal.Runner{}
	for _, name := range strings.Fields(`archive_command ARCHIVE_COMMAND archive_library restore_command hba_file include
		shared_preload_libraries session_preload_libraries jit_provider jit_dump_bitcode data_directory listen_addresses port
		ssl_passphrase_command dynamic_library_path extension_control_path log_directory primary_conninfo search_path
		lo_compat_privileges allow_system_table_mods temp_file_limit unix_socket_directories timezone_abbreviations`) {
		err := Check(Request{Settings: map[string]string{"work_mem": "8MB", name: "x"}})
		if sqlerr.Code(err) != sqlerr.InsufficientPrivilege {
			t.Errorf("%s: %v, want SQLSTATE %q", name, err, sqlerr.InsufficientPrivilege)
		}
	}
	err := CheckUpgrade(r, 99)
	if e := sqlerr.From(err); e.Code != sqlerr.ObjectNotInState || !strings.Contains(e.Hint, "postgresql-99") {
		t.Errorf("upgrade to a missing version: %v, want SQLSTATE 55000 and the package's name", err)
	}
	err = Check(Request{Settings: map[string]string{"jit": "on"}, Params: map[string]string{"mode": "link"}})
	if sqlerr.Code(err) != sqlerr.InvalidParameterValue {
		t.Errorf("a parameter of another kind of test: %v, want SQLSTATE %q", err, sqlerr.InvalidParameterValue)
	}
}

//suite:newest
func TestSettingsAreValidatedAppliedAndJudged(t *testing.T) {
	t.Parallel()
	i := newTestInstance(t)
	i.Run("next", "ALTER DATABASE next SET enable_indexscan = on")
	r := newTestRunner(t, i)
	type settings = map[string]string
	test := func(s settings, load string) (*report.Report, error) {
		return Run(t.Context(), r, Request{Instance: "next", Settings: s, Params: shortLoad(load)})
	}
	for want, s := range map[string]settings{
		"exceeds the memory of the instance": {"shared_buffers": "200MB", "wal_buffers": "12800"},
		`"shared_buffers" exceeds`:           {"shared_buffers": "4e4"}, // pages, as without an exponent
		"unrecognized configuration":         {"enable_nothing": "on"},
		"requires a Boolean value":           {"jit": "on'\narchive_command = 'x"},
		`"max_connections": "100000"`:        {"max_connections": "100000"},
		`"work_mem": "lots"`:                 {"work_mem": "lots"},
		`"shared_buffers": "lots"`:           {"shared_buffers": "lots"},
		`"wal_buffers": "0x3ffff"`:           {"wal_buffers": "0x3ffff"},
		`"fsync": "maybe"`:                   {"fsync": "maybe"},
		`"wal_level": "most"`:                {"wal_level": "most"},
		`"checkpoint_timeout": "1"`:          {"checkpoint_timeout": "1"},
		`"max_wal_size": "1h"`:               {"max_wal_size": "1h"},
	} {
		if _, err := test(s, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", s, err, want)
		}
	}
	major := pgtest.Major(t)
	r.UpgradeBin = os.Getenv("FORESHADOW_PG_BIN") // the server may be outside the usual directories
	same := &measurement{Request: Request{Origin: r.Instances, Instance: "next", Upgrade: major}, runner: r}
	same.Kind = judge.Upgrade
	if err := same.run(t.Context()); err == nil || !strings.Contains(err.Error(), "already runs PostgreSQL") {
		t.Errorf("an upgrade to version %d: %v, want a refusal", major, err)
	}
	if n := i.Copies.Load(); n != 0 {
		t.Errorf("the refused tests made %d copies, want 0", n)
	}
	valid := &measurement{runner: r, Request: Request{Origin: r.Instances, Settings: settings{"work_mem": "65536B", "fsync": "Off",
		"wal_buffers": "-1", "checkpoint_timeout": "1.5 min", "huge_pages": "false", "random_page_cost": "1.1",
		"timezone": "Asia/Tokyo", "default_transaction_isolation": "repeatable read", "statement_timeout": "1"}}}
	if err := valid.checkInstance(t.Context()); err != nil {
		t.Errorf("valid settings: %v", err)
	}

	p, err := test(settings{"shared_buffers": "32MB", "enable_indexscan": "off", "Bytea_Output": "escape"}, `
		90/s: SELECT total FROM orders WHERE id = $1
		90/s: SELECT random(), now()
		90/s: SELECT current_setting('shared_buffers')
		60/s: SELECT int8send(id) FROM orders WHERE id = $1`)
	if err != nil {
		t.Fatal(err)
	}
	if p.Kind != report.Settings || p.Verdict != report.Fail || !strings.Contains(p.Reason,
		"Cause: SELECT int8send(id) FROM") ||
		!strings.Contains(p.Remarks.String(), "changed plan: 2; with compared results: 3 of 4") ||
		!hasStep(p, "setting|shared_buffers = '32MB'||was 16MB; needs a restart") || !hasStep(p, "ALTER DATABASE SET") {
		t.Errorf("got %s: %s\n%+v\nwant fail for the changed result, with notes on the settings",
			p.Verdict, p.Reason, p.Steps)
	}

	if p, err = test(settings{"jit": "off"}, "1/s: SELECT * FROM missing"); err != nil || p.Verdict != report.Unknown ||
		!hasStep(p, "restart|") {
		t.Errorf("a load that cannot run: %+v, %v; want unknown after a restart", p, err)
	}

	if p, err = test(settings{"wal_level": "minimal"}, ""); err != nil || p.Verdict != report.Fail ||
		!strings.Contains(p.Reason, "max_wal_senders") {
		t.Errorf("a setting that prevents the start: %+v, %v; want fail with the server's reason", p, err)
	}
}

// canceling cancels a test when it enters a phase.
type canceling struct {
	*hosttest.Instance
	phase  string
	cancel func()
}

func (c canceling) Track(string, string) (func(string, int64, int64, string), func(error)) {
	return func(phase string, _, _ int64, _ string) {
		if phase == c.phase {
			c.cancel()
		}
	}, func(error) {}
}

//suite:pgupgrade
func TestUpgradeReportsStepsAndObstacles(t *testing.T) {
	t.Parallel()
	const target = 18
	if from := pgtest.Major(t); from >= target || postgres.FindUpgrade(target, os.Getenv(upgradeBinEnv)) == "" {
		t.Skipf("SKIPPED: needs an older server than %d (found %d), and PostgreSQL %[1]d installed or in %[3]s", target, from,
			upgradeBinEnv)
	}
	i := newTestInstance(t)
	r := newTestRunner(t, i)
	primary := catalog.Cluster{Checksums: true, Encoding: "UTF8", Collate: "C", CType: "C"}
	r.Source = func(string) (rehearsal.Source, error) {
		return rehearsal.Source{SystemID: "1", Predictor: noLoad{},
			Cluster: func(context.Context) (catalog.Cluster, error) { return primary, nil }}, nil
	}
	upgrade := func(load string) *report.Report {
		t.Helper()
		p, err := Run(t.Context(), r, Request{Instance: "next", Upgrade: target, Params: shortLoad(load)})
		if err != nil {
			t.Fatal(err)
		}
		t.Log(p.Verdict, p.Reason)
		for _, s := range p.Steps {
			if s.Detail != "" {
				t.Log(s.Phase, s.Text, s.Verdict, s.Detail)
			}
		}
		return p
	}

	// The generated column makes the restore call a user's function. The load sees whether the guard was removed, and
	// whether the settings and the clock were kept.
	i.Run("next", `SET search_path = public;
		CREATE FUNCTION of_superuser() RETURNS name LANGUAGE sql AS 'SELECT current_user';
		CREATE FUNCTION harmless() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
		  IF session_user = public.of_superuser() AND current_setting('server_version_num')::int >= 180000 THEN
		    RAISE 'runs as a superuser';
		  END IF;
		  RETURN 1;
		END $$;
		ALTER FUNCTION harmless OWNER TO foreshadow_approver;
		CREATE TABLE generated (a int GENERATED ALWAYS AS (harmless()) STORED)`)
	i.Run("next", "ALTER SYSTEM SET random_page_cost = 1.5")
	i.Run("next", "CREATE EXTENSION citext SCHEMA public; CREATE EXTENSION dblink SCHEMA public")
	if pgtest.Major(t) < 17 {
		i.Run("next", "ALTER SYSTEM SET trace_recovery_messages = notice")
		i.Run("next", "CREATE EXTENSION adminpack")
	}
	disarm, err := os.ReadFile("../../orchestrator/host/inside/disarm.sql") // replaces the functions of both extensions, as in any instance
	if err != nil {
		t.Fatal(err)
	}
	i.Run("next", quote.Fill(string(disarm), quote.Fields{"extensions": quote.Literal(quote.Array(inside.UnconfinedExtensions)),
		"marker": quote.Literal(environment.DisabledFunction)}))
	// The host's release is newer than both the primary's and the target's.
	i.Run("next", `UPDATE pg_attribute SET attoptions = attoptions || '{pg_of_next_year=1}'
		WHERE attrelid = 'public.orders'::regclass AND attnum > 0`)
	p := upgrade(`
		90/s: SELECT total FROM orders WHERE id = $1
		90/s: SELECT prosecdef, proconfig, current_setting('random_page_cost'), date_trunc('month', now()) FROM pg_proc WHERE proname = 'harmless'
		90/s: SELECT version()`)
	changed := func(s report.Statement) bool { return strings.Contains(s.Note, "result changed") }
	for _, s := range p.Statements {
		if s.Phase == "after" && changed(s) != strings.Contains(s.Text, "version()") {
			t.Errorf("note of %s = %q, want a changed result only for version()", s.Text, s.Note)
		}
	}
	if p.Kind != report.Upgrade || !strings.Contains(p.Remarks.String(), "pg_upgrade --link --jobs=1 took ") ||
		!strings.Contains(p.Remarks.String(), "results: 3 of 3") || !hasStep(p, "pg_upgrade|Linking user relation files") ||
		!hasStep(p, "analyze|") || !hasStep(p, "ALTER EXTENSION citext UPDATE") ||
		pgtest.Major(t) < 17 && (!hasStep(p, "old_snapshot_threshold") || !hasStep(p, "extension|adminpack|fail|")) ||
		pgtest.Major(t) < 17 && !hasStep(p, "setting|trace_recovery_messages|fail|") {
		t.Errorf("report = %+v, want the upgrade's steps, compared results and findings", p)
	}
	if hasStep(p, "minor release|") || !hasStep(p, "initdb|||--data-checksums") {
		t.Errorf("steps = %+v, want the primary's initdb options and no objection to the minor release", p.Steps)
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err = Run(ctx, newTestRunner(t, canceling{i, "pg_upgrade", cancel}), Request{Instance: "next", Upgrade: target})
	if sqlerr.Code(err) != sqlerr.QueryCanceled {
		t.Errorf("canceled upgrade: %v, want SQLSTATE %q", err, sqlerr.QueryCanceled)
	}

	i.Run("next", "CREATE TABLE public.handlers (f regproc)")
	primary.InternalOptions = []string{"pg_of_next_year"}
	if p = upgrade(""); p.Verdict != report.Fail || !hasStep(p, "tables_using_reg.txt:") || !hasStep(p,
		"public.handlers.f") {
		t.Errorf("report = %+v, want a refusal that names the column", p)
	}
	if want := "install the newest minor release of PostgreSQL 18"; !strings.Contains(p.Reason, want) {
		t.Errorf("reason = %q, want %q in it", p.Reason, want)
	}
	i.Run("next", "CREATE DOMAIN public.reader AS text CHECK (pg_read_file(VALUE) <> '')")
	_, err = Run(t.Context(), r, Request{Instance: "next", Upgrade: target})
	if sqlerr.Code(err) != sqlerr.FeatureNotSupported || !strings.Contains(err.Error(),
		"public.reader calls pg_read_file") {
		t.Errorf("a domain that reads files: %v, want SQLSTATE 0A000 with its name", err)
	}
	if left, _ := filepath.Glob(filepath.Join(i.Dir, "*copy*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

//suite:pgupgrade
func TestUpgradeAdviceNamesTheFirstSuitableRelease(t *testing.T) {
	t.Parallel()
	if got, want := minorReleaseAdvice(18, "pg_attver"),
		"install PostgreSQL 18.7 or later"; !strings.HasPrefix(got, want) {
		t.Errorf("advice = %q, want it to begin with %q", got, want)
	}
}

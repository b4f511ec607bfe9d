package release

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/forecast"
)

const (
	readRow    = "SELECT state FROM @ WHERE id = $1"
	readView   = "SELECT state FROM @_v WHERE id = $1"
	insertRow  = "INSERT INTO @ (owner) VALUES ($1)"
	updateRow  = "UPDATE @ SET owner = $1 WHERE id = $2"
	deleteRow  = "DELETE FROM @ WHERE id = $1"
	withView   = "CREATE VIEW @_v AS SELECT id, state FROM @ WHERE owner > 0; GRANT SELECT ON @_v TO web;"
	withGuard  = "CREATE VIEW @_v WITH (security_barrier) AS SELECT id, state FROM @; GRANT SELECT ON @_v TO web;"
	withDouble = "CREATE OR REPLACE FUNCTION @_g(n int) RETURNS int LANGUAGE sql AS 'SELECT 2 * owner FROM @ WHERE id = n';"
	callDouble = "SELECT @_g(id) FROM @ WHERE id = $1"
	withStatus = "CREATE TYPE @_e AS ENUM ('a', 'b'); ALTER TABLE @ ADD status @_e DEFAULT 'a';"
	withCopies = "CREATE TABLE @_c AS SELECT id FROM @; GRANT ALL ON @_c TO web;"
	withLinks  = "ALTER TABLE @ ADD link text; UPDATE @ SET link = repeat('x', owner % 7 * 40);"
	updateLink = "UPDATE @ SET link = $1 WHERE id = $2"
	copyKeys   = "CREATE TABLE @_c (id serial PRIMARY KEY); INSERT INTO @_c SELECT id FROM @;"
	withSerial = "CREATE TABLE @_c (id serial);"
	definer    = "CREATE FUNCTION @_g() RETURNS bigint LANGUAGE sql SECURITY DEFINER AS 'SELECT count(*) FROM @';"
	withExpiry = "ALTER TABLE @ ADD expires_at timestamptz DEFAULT now() + '30 days';"
	withClock  = "CREATE OR REPLACE VIEW @_v AS SELECT id, %s AS state, now() FROM @; GRANT SELECT ON @_v TO web;"

	withGuardFunction = "CREATE FUNCTION @_h(n int) RETURNS void LANGUAGE plpgsql AS 'BEGIN ASSERT n IS DISTINCT FROM -7; END';"

	changesBehavior = "fail changed-behavior"
	hasSideEffect   = "fail side-effect"
)

// effectCases lists migrations with the one statement that role web sends, and the checks that must object. Each harmful one
// stands beside a twin that passes.
var effectCases = []struct{ setup, statement, migration, want string }{
	{withView, readView, "CREATE OR REPLACE VIEW @_v AS SELECT id, state FROM @ WHERE owner >= 1", ""},
	{withView, readView, "CREATE OR REPLACE VIEW @_v AS SELECT id, state FROM @ WHERE owner <> 37", changesBehavior},
	{withView, readView, "CREATE OR REPLACE VIEW @_v AS SELECT id, upper(state) AS state FROM @", changesBehavior},
	{withView, readView, "DROP VIEW @_v;" + withView, ""},
	{fmt.Sprintf(withClock, "state"), readView, fmt.Sprintf(withClock, "CASE owner WHEN 37 THEN 'x' ELSE state END"), unaccounted},
	{withGuard, readView, "CREATE OR REPLACE VIEW @_v WITH (security_barrier) AS SELECT id, state, owner FROM @", ""},
	{withGuard, readView, "CREATE OR REPLACE VIEW @_v AS SELECT id, state, owner FROM @", hasSideEffect},

	{withDouble, callDouble, strings.Replace(withDouble, "2 * owner", "owner + owner", 1), ""},
	{withDouble, callDouble, strings.Replace(withDouble, "2 * owner", "3 * owner", 1), changesBehavior},

	{"", readRow, "ALTER TABLE @ ALTER state SET DEFAULT 'open'", ""},
	{"", insertRow, "ALTER TABLE @ ALTER state SET DEFAULT lower('NEW')", ""},
	{"", insertRow, "ALTER TABLE @ ALTER state SET DEFAULT 'open'", changesBehavior},
	{withExpiry, insertRow, "ALTER TABLE @ ALTER expires_at SET DEFAULT now() + '30 minutes'", unaccounted},
	{"", readRow, "ALTER TABLE @ ADD created_at timestamptz DEFAULT now()", ""},
	{"", readRow, "ALTER TABLE @ ADD created_at timestamptz DEFAULT '" + time.Now().Format(time.DateOnly) + " 12:00'", ""},
	{"", readRow, "ALTER TABLE @ ADD created_at timestamptz DEFAULT '" + time.Now().Format(time.DateOnly) + " 12:00:17.5'", hasSideEffect},
	{"", readRow, "ALTER TABLE @ ADD created_at timestamptz DEFAULT 'now'", hasSideEffect},

	{"", updateRow, "ALTER TABLE @ ADD touched_at timestamptz;" + trigger("BEFORE UPDATE", "NEW.touched_at := now()"), ""},
	{"", updateRow, trigger("BEFORE UPDATE", "RETURN NULL"), changesBehavior + ", unknown unjudged-statement"},
	{"", updateRow + " AND state IS NULL", trigger("BEFORE UPDATE", "NULL"), unaccounted},
	{"", "WITH u AS (" + updateRow + " AND state IS NULL RETURNING 1) SELECT count(*) FROM u", trigger("BEFORE UPDATE", "NULL"), unaccounted},
	{withGuardFunction, updateRow, trigger("BEFORE UPDATE", "PERFORM @_h(NEW.owner)"), "unknown new-demand"},
	{trigger("BEFORE UPDATE", "NULL"), readRow, "DROP FUNCTION @_f CASCADE", hasSideEffect},

	{withPolicies, readRow, "CREATE TABLE @_c (); GRANT SELECT ON @_c TO web", "unknown row-security"},
	{withPolicies, readRow, "CREATE TABLE @_c (); GRANT SELECT ON @_c TO web; ALTER TABLE @_c ENABLE ROW LEVEL SECURITY", ""},
	{withPolicies, readRow, withView, "unknown row-security"},
	{withPolicies, readRow, "CREATE VIEW @_v AS SELECT 1; GRANT SELECT ON @_v TO web", ""},
	{withPolicies, readRow, "ALTER POLICY p ON @ USING (owner >= 1)", ""},
	{withPolicies, readRow, "ALTER POLICY p ON @ USING (owner <> 37)", changesBehavior},
	{"ALTER TABLE @ ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON @ USING (owner > 1);", readRow, "CREATE POLICY q ON @ USING (true)",
		changesBehavior},

	{withCopies, deleteRow, "ALTER TABLE @_c ADD parent int REFERENCES @ ON DELETE CASCADE", ""},
	{withCopies, deleteRow, "ALTER TABLE @_c ADD FOREIGN KEY (id) REFERENCES @ ON DELETE CASCADE", changesBehavior + ", " + unaccounted},
	{"ALTER TABLE @ ADD CONSTRAINT @_k UNIQUE (owner)", readRow, "CREATE UNIQUE INDEX ON @ (owner); ALTER TABLE @ DROP CONSTRAINT @_k", ""},
	{"ALTER TABLE @ ADD CONSTRAINT @_k UNIQUE (owner)", readRow, "ALTER TABLE @ DROP CONSTRAINT @_k", unaccounted},
	{"", "UPDATE @ SET state = $1 WHERE id = $2", "ALTER TABLE @ ADD CHECK (owner > 0) NOT VALID", ""},
	{"", "UPDATE @ SET state = $1 WHERE id = $2", "ALTER TABLE @ ADD CHECK (owner <> 37) NOT VALID", "fail constraint-on-rows"},

	{withCopies, deleteRow, "ALTER TABLE @_c ADD FOREIGN KEY (id) REFERENCES @", "fail broken-statement"},
	{"", deleteRow, "CREATE TABLE @_c (parent int REFERENCES @ ON DELETE CASCADE)", ""},
	{"", deleteRow, "CREATE TABLE @_c (parent int REFERENCES @)", "unknown new-demand"},
	{"", readRow, "CREATE TABLE @_c (parent int REFERENCES @)", ""},
	{"", readRow, definer, unaccounted},
	{"", readRow, definer + "REVOKE ALL ON FUNCTION @_g FROM PUBLIC", ""},
	{"", readRow, "CREATE FUNCTION @_g() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN RETURN NEW; END'", ""},
	{withSerial, readRow, "DROP TABLE @_c; CREATE TABLE @_c (id serial)", ""},
	{withSerial, readRow, "CREATE TABLE @_d (id serial); DROP TABLE @_c; ALTER TABLE @_d RENAME TO @_c", ""},
	{"", readRow, copyKeys, "fail rejected-write"},
	{"", "WITH added AS (INSERT INTO @ (owner) SELECT owner FROM @ WHERE id = -id) SELECT state FROM @ WHERE id = $1",
		"ALTER SEQUENCE @_id_seq AS bigint RESTART 3000000000", "unknown rejected-write"},
	{"", readRow, copyKeys + "SELECT setval('@_c_id_seq', max(id)) FROM @", ""},
	{withLinks, updateLink, "CREATE INDEX ON @ USING hash (link)", ""},
	{withLinks, updateLink, "CREATE INDEX ON @ (owner, link)", "unknown new-demand"},
	{withLinks + "CREATE INDEX ON @ (link)", updateLink, "CREATE INDEX ON @ (owner, link)", ""},
	{"ALTER TABLE @ ADD data jsonb", insertRow, "CREATE INDEX ON @ (lower(data ->> 'n'))", ""},
	{"ALTER TABLE @ ADD data jsonb", insertRow, "CREATE INDEX ON @ (((data ->> 'n')::int))", "unknown new-demand"},
	{"", insertRow, "CREATE INDEX ON @ ((owner::bigint))", ""},
	{"ALTER TABLE @ ADD code text", insertRow, "CREATE INDEX ON @ ((code::int))", "unknown new-demand"},
	{"", insertRow, "ALTER TABLE @ ADD n int GENERATED ALWAYS AS (1000 * owner) STORED", "unknown new-demand"},
	{"", insertRow, "ALTER TABLE @ ADD n numeric GENERATED ALWAYS AS (1.0 / (owner + 7)) STORED", "unknown new-demand"},
	{"", insertRow, "ALTER TABLE @ ADD n text GENERATED ALWAYS AS (lower(state)) STORED", ""},
	{"", readRow, "ALTER TABLE @ ADD n int GENERATED ALWAYS AS (1000 * owner) STORED", ""},
	{"CREATE TABLE @_c (id int CONSTRAINT @_old REFERENCES @)", deleteRow,
		"ALTER TABLE @_c DROP CONSTRAINT @_old, ADD CONSTRAINT @_new FOREIGN KEY (id) REFERENCES @", ""},
	{withLinks, updateRow, "CREATE INDEX ON @ (link)", ""},
	{"", "UPDATE @ SET state = $1 WHERE id = $2", "CREATE INDEX ON @ (state)", ""},

	{withStatus, "SELECT status FROM @ WHERE id = $1", "ALTER TYPE @_e ADD VALUE 'c'", ""},
	{withStatus, "SELECT status FROM @ WHERE id = $1", "ALTER TYPE @_e RENAME VALUE 'a' TO 'c'", changesBehavior + ", unknown removed-name"},
	{"", readRow, "ALTER TABLE @ SET (fillfactor = 90)", ""},
	{"", readRow, "ALTER TABLE @ SET (autovacuum_enabled = off)", unaccounted},
	{"", readRow, "ALTER TABLE @ SET UNLOGGED", hasSideEffect},
	{"", readRow, "GRANT SELECT ON @ TO PUBLIC", unaccounted},
}

//suite:newest
func TestEachDifferenceIsHarmlessExercisedOrObjectedTo(t *testing.T) {
	t.Parallel()
	instance := newTestInstance(t)
	instance.Run("next", "CREATE ROLE web LOGIN; GRANT web TO foreshadow_approver")

	setup := "SET search_path = public;"
	var script string
	var usage []forecast.RoleUsage
	for i, c := range effectCases {
		names := strings.NewReplacer("@", fmt.Sprintf("t%03d", i))
		setup += names.Replace(harmTableSQL + "GRANT ALL ON @ TO web;" + c.setup + ";ANALYZE @;")
		script += names.Replace(c.migration + ";")
		usage = append(usage, forecast.RoleUsage{Fingerprint: fmt.Sprint(i), Role: "web", Text: names.Replace(c.statement),
			Calls: 100, Rows: 100, Ms: 1})
	}
	if err := instance.Exec(t.Context(), inside.Approver, "next", setup); err != nil {
		t.Fatal(err)
	}
	runner := newTestRunner(t, instance)
	runner.Source = func(string) (rehearsal.Source, error) {
		return sourceOf(func() []forecast.RoleUsage { return usage }), nil
	}

	result, err := Run(t.Context(), runner, Request{Instance: "next", Script: script,
		Params: map[string]string{"duration": "1ms", "max_block": "1h"}})
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range effectCases {
		if got, causes := objectionsTo(result, fmt.Sprintf("t%03d", i)); got != c.want {
			t.Errorf("t%03d: %s: got %q %q, want %q", i, c.migration, got, causes, c.want)
		}
	}
}

func TestBackfillThatAForcedPolicyMayHaveHiddenDoesNotPass(t *testing.T) {
	t.Parallel()
	r := newRunnerWithoutLoad(t, `CREATE ROLE deploy LOGIN ROLE foreshadow_approver; CREATE TABLE public.grants AS SELECT 7 AS tenant;
		ALTER TABLE public.grants OWNER TO deploy, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
		CREATE POLICY own ON public.grants USING (tenant::text = current_setting('app.tenant', true))`)
	const backfill = "ALTER TABLE grants ADD level int; UPDATE grants SET level = 1"

	for script, want := range map[string]string{backfill: "unknown row-security", "SET app.tenant = 7;" + backfill: ""} {
		result, err := Run(t.Context(), r, Request{Instance: "next", Script: script,
			Params: map[string]string{"role": "deploy", "max_block": "1h"}})
		if err != nil {
			t.Fatal(err)
		}
		if got, causes := objectionsTo(result, "grants"); got != want {
			t.Errorf("%s: got %q %q, want %q", script, got, causes, want)
		}
	}
}

func TestStatementWithoutARoleShowsNothingAboutAPolicy(t *testing.T) {
	t.Parallel()
	result, err := Run(t.Context(), newRunnerWithoutLoad(t), Request{Instance: "next", Script: "ALTER TABLE orders ENABLE ROW LEVEL SECURITY",
		Params: map[string]string{"duration": "1ms", "max_block": "1h", "only_statements": "on",
			"statements": "1/s: SELECT state FROM orders WHERE id = $1"}})
	if err != nil {
		t.Fatal(err)
	}

	const want = "the role that sends SELECT on orders is unknown"
	if result.Verdict != report.Unknown || !strings.Contains(result.Reason, want) {
		t.Errorf("got %s: %s, want unknown with %q", result.Verdict, result.Reason, want)
	}
}

func TestReportGivesTheRepairForAnInterruptedBuildWithoutASecondRun(t *testing.T) {
	t.Parallel()
	const build = "CREATE INDEX CONCURRENTLY IF NOT EXISTS by_total ON orders (total)"
	r := newRunnerWithoutLoad(t)
	for script, wantsRepair := range map[string]bool{build: true, "DROP INDEX CONCURRENTLY IF EXISTS by_total;" + build: false} {
		result, err := Run(t.Context(), r, Request{Instance: "next", Script: script,
			Params: map[string]string{"max_block": "1h", "second_runs": "off"}})
		if err != nil {
			t.Fatal(err)
		}
		const repair = "would skip it; first run DROP INDEX CONCURRENTLY IF EXISTS public.by_total"
		if result.Verdict != report.Pass || strings.Contains(fmt.Sprint(result.Remarks), repair) != wantsRepair {
			t.Errorf("%s: got %s with %q, want a pass, and the repair: %t", script, result.Verdict, result.Remarks, wantsRepair)
		}
	}
}

func TestApplicationTableWithTheNameOfOneOfPrisma8IsJudged(t *testing.T) {
	t.Parallel()
	r := newRunnerWithoutLoad(t, `CREATE SCHEMA prisma AUTHORIZATION foreshadow_approver; GRANT CREATE ON SCHEMA public TO foreshadow_approver;
		SET ROLE foreshadow_approver;
		CREATE TABLE prisma.config AS SELECT true AS id, '{}'::jsonb AS policies;
		CREATE TABLE prisma.contract AS SELECT 1 AS id, 'signed' AS state;
		CREATE TABLE prisma.signatures AS
		  SELECT 'app' AS space, 'a' AS core_hash, 'b' AS profile_hash, '{}'::text[] AS invariants, now() AS signed_at;
		CREATE TABLE config AS SELECT 'theme' AS name`)
	for script, want := range map[string]string{
		"UPDATE prisma.signatures SET core_hash = 'c'":      report.Pass,
		"DELETE FROM prisma.contract":                       report.Fail,
		"ALTER TABLE config SET (autovacuum_enabled = off)": report.Unknown,
	} {
		result, err := Run(t.Context(), r, Request{Instance: "next", Script: script,
			Params: map[string]string{"max_block": "1h", "second_runs": "off"}})
		if err != nil {
			t.Fatal(err)
		}
		if result.Verdict != want {
			t.Errorf("%s: got %s: %s, want %s", script, result.Verdict, result.Reason, want)
		}
	}
}

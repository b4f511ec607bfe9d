package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/rehearsal/direct"
)

// copyFiles returns a copy of a server's data directory. It stops the server, because some distributions lack pg_basebackup.
func copyFiles(t *testing.T, server *pgtest.Detached) (dir string) {
	t.Helper()
	dir = filepath.Join(openDir(t), "backup")
	if err := server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "cp", "-a", server.Dir(), dir).CombinedOutput(); err != nil {
		t.Fatalf("copy the server: %v: %s", err, out)
	}
	if err := server.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return dir
}

// The role tester is no superuser, and may not create event triggers.
const cloneRolesSQL = `CREATE ROLE deploy; CREATE ROLE app; CREATE ROLE tester LOGIN IN ROLE deploy, app;
	GRANT CREATE ON DATABASE postgres TO tester; GRANT CREATE ON SCHEMA public TO deploy;`

// markClone returns the connection string of a role that has marked the server.
func markClone(t *testing.T, server *pgtest.Detached, role string) (dsn string) {
	t.Helper()
	dsn = server.DSN("postgres") + " user=" + role
	runOnce(t, dsn, "DROP SCHEMA IF EXISTS foreshadow_clone CASCADE;"+direct.MarkSQL)
	return dsn
}

// runOnce leaves no session behind, which a test on a clone would take for a client.
func runOnce(t *testing.T, dsn, sql string) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), dsn)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), sql); err != nil {
		t.Fatalf("%v in: %s", err, sql)
	}
}

const sourceTableSQL = `CREATE TABLE @ (id serial PRIMARY KEY, owner int, state text, is_open boolean);
	INSERT INTO @ (owner, state, is_open) SELECT i % 50, 'state' || i % 7, i % 2 = 0 FROM generate_series(1, 500) i;`

// sourceCases each have a table of their own, whose name replaces @. want has the checks that object.
var sourceCases = []struct{ setup, statement, migration, want string }{
	{"", "SELECT state FROM @ WHERE id = 3", "ALTER TABLE @ ADD note text; CREATE INDEX ON @ (owner)", ""},
	{"", "SELECT owner FROM @ WHERE id = 3", "ALTER TABLE @ DROP is_open", "fail lost-data"},
	{"", "SELECT owner FROM @ WHERE id = 3", "ALTER TABLE @ ALTER state TYPE char(3) USING left(state, 3)", "fail lost-data"},
	{"", "SELECT state FROM @ WHERE id = 3", "ALTER TABLE @ ADD n int; UPDATE @ SET n = owner", ""},
	{"", "SELECT owner FROM @ WHERE id = 3", "UPDATE @ SET state = NULL WHERE owner = 1", "fail lost-data"},
	{"CREATE TABLE @_c (id int PRIMARY KEY REFERENCES @ ON DELETE CASCADE); INSERT INTO @_c VALUES (1)",
		"SELECT state FROM @ WHERE id = 3", "DELETE FROM @ WHERE id = 1", "fail lost-data"},
	{"CREATE VIEW @_v AS SELECT id, state FROM @", "SELECT state FROM @_v WHERE id = 3",
		"CREATE OR REPLACE VIEW @_v AS SELECT id, state FROM @ WHERE id <> 444", "fail changed-behavior"},
	{"CREATE VIEW @_v AS SELECT id, state FROM @", "SELECT state FROM @_v WHERE id = 3",
		"CREATE OR REPLACE VIEW @_v AS SELECT id, state, owner FROM @", ""},
	{"", "INSERT INTO @ (owner) VALUES (1)", "DO $$ BEGIN ALTER TABLE @ ALTER state SET NOT NULL; END $$", "fail broken-statement"},
	{"", "UPDATE @ SET owner = 5 WHERE id = 3", "ALTER TABLE @ ADD CHECK (owner < 1000)", "unknown new-demand"},
	{"CREATE FUNCTION @_f() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(is_open) FROM @); END'",
		"SELECT state FROM @ WHERE id = 3", "ALTER TABLE @ RENAME is_open TO is_active", ""},
	{"", "SELECT state FROM @ WHERE id = 3", "ALTER TABLE @ ENABLE ROW LEVEL SECURITY; CREATE POLICY every ON @ USING (true)",
		"fail interruption"}, // the table has no visible row between these statements
	{"ALTER TABLE @ ADD a int DEFAULT 1", "SELECT state FROM @ WHERE id = 3", "ALTER TABLE @ ADD b float8 DEFAULT random()", ""},
	{"CREATE INDEX @_i ON @ (owner)", "SELECT id FROM @ WHERE id = 3", "DROP INDEX CONCURRENTLY @_i", ""},
	{"CREATE FUNCTION @_f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.owner = NEW.state::int; RETURN NEW; END'",
		"SELECT id FROM @ WHERE id = 3", "CREATE TRIGGER faulty BEFORE UPDATE ON @ FOR EACH ROW EXECUTE FUNCTION @_f()", ""},
}

func startSourceCases(t *testing.T) *pgtest.Detached {
	t.Helper()
	server := pgtest.StartDetached(t, 5432)
	script := "CREATE EXTENSION pg_stat_statements;" + cloneRolesSQL + "SET ROLE deploy;"
	for i, c := range sourceCases {
		script += strings.ReplaceAll(sourceTableSQL+c.setup+";", "@", fmt.Sprintf("t%02d", i))
	}
	runOnce(t, server.DSN("postgres"), script+`GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO app;
		DO $$ DECLARE r regclass; BEGIN FOR r IN SELECT oid FROM pg_class WHERE relowner = 'deploy'::regrole AND relkind IN ('r', 'v') LOOP
		EXECUTE format('GRANT ALL ON %s TO app', r); END LOOP; END $$; ANALYZE`)
	return server
}

var caseTable = regexp.MustCompile(`\bt(\d\d)`)

type sourceFinding struct{ Verdict, Check, Cause string }

// objectionsByCase returns the findings in the form of sourceCases.
func objectionsByCase(findings []sourceFinding) []string {
	found := make([][]string, len(sourceCases))
	for _, f := range findings {
		if match := caseTable.FindStringSubmatch(f.Cause); match != nil && f.Verdict != "pass" {
			i, _ := strconv.Atoi(match[1])
			found[i] = append(found[i], f.Verdict+" "+f.Check)
		}
	}

	var objections []string
	for _, checks := range found {
		objections = append(objections, strings.Join(slices.Compact(slices.Sorted(slices.Values(checks))), ", "))
	}
	return objections
}

func TestDumpBackupAndCloneGiveTheSameFindings(t *testing.T) {
	t.Parallel()
	primary := startSourceCases(t)
	c := newOneCommand(t, primary)
	backup := copyFiles(t, primary)

	calls := "SELECT pg_stat_statements_reset(), pg_stat_reset(); SET ROLE app;"
	migration := "SET lock_timeout = '1s';\n"
	var want []string
	for i, each := range sourceCases {
		names := strings.NewReplacer("@", fmt.Sprintf("t%02d", i))
		calls += strings.Repeat(names.Replace(each.statement)+";", 200)
		migration += names.Replace(each.migration) + ";\n"
		want = append(want, each.want)
	}
	runOnce(t, primary.DSN("postgres"), calls)
	eventually(t, "the counters show the calls", func() bool {
		return primary.Value(t, "postgres", "SELECT (sum(n_tup_ins) >= 200)::text FROM pg_stat_user_tables") == "true"
	})
	c.expect(t, c.command(t, "save-load", "--output=load.json", primary.DSN("postgres")), 0)
	c.write(t, "migration.sql", migration)

	test := func(source string) []sourceFinding {
		t.Helper()
		text := c.expect(t, c.command(t, "test", source, "--load-from=load.json", "--migration=migration.sql", "--format=json",
			"--with=duration=10 ms", "--with=max_block=1 min", "--with=transaction=off", "--with=factor=0.01",
			"--with=second_runs=off"), 1) // a clone has no copy for them
		var report struct{ Findings []sourceFinding }
		if err := json.Unmarshal([]byte(text), &report); err != nil {
			t.Fatalf("%v in: %s", err, text)
		}
		return slices.DeleteFunc(report.Findings, func(f sourceFinding) bool { return !caseTable.MatchString(f.Cause) })
	}

	ofDump := test("--dump=shop.dump")
	if diff := cmp.Diff(want, objectionsByCase(ofDump)); diff != "" {
		t.Errorf("objections by case (-want +got):\n%s\nin: %+v", diff, ofDump)
	}
	for _, source := range []string{"--backup=" + backup, "--clone=" + markClone(t, startSourceCases(t), "tester"),
		"--clone=" + markClone(t, startSourceCases(t), "postgres")} {
		if diff := cmp.Diff(ofDump, test(source)); diff != "" {
			t.Errorf("%s: findings (-dump +got):\n%s", source, diff)
		}
	}
}

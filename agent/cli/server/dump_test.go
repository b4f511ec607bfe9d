package server

import (
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/postgres/pgtest"
)

const stagingSQL = `CREATE ROLE owner; CREATE ROLE "Read Only";
CREATE TABLE notes (body text); ALTER TABLE notes OWNER TO owner; GRANT SELECT ON notes TO "Read Only";
INSERT INTO notes VALUES (E'one;\n\\.\n\\connect other'), ('two');
CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS E'BEGIN\nRETURN 1;\nEND';
CREATE SUBSCRIPTION s CONNECTION 'host=/nonexistent' PUBLICATION p WITH (connect = false);
ALTER DATABASE staging SET work_mem = '7MB'`

const restoredSQL = `SELECT concat_ws(' ', (SELECT count(*) FROM notes), f(), relowner::regrole, reltuples,
  has_table_privilege('Read Only', oid, 'SELECT'), (SELECT count(*) FROM pg_subscription), current_setting('work_mem'))
  FROM pg_class WHERE relname = 'notes'`

func TestDumpIsRestoredInEveryFormatOrRefused(t *testing.T) {
	t.Parallel()
	staging := pgtest.Start(t)
	staging.CreateDatabase(t, "staging")
	staging.Exec(t, "staging", stagingSQL)
	dsn := staging.DSN("postgres", "staging")

	const restored = "2 1 owner 2 t 0 7MB"
	for name, c := range map[string]struct{ script, want string }{
		"server":            {"", restored},
		"plain":             {`pg_dump "$DSN" --create --clean --inserts | gzip >dump`, restored},
		"custom":            {`pg_dump "$DSN" -Fc >dump`, restored},
		"directory":         {`pg_dump "$DSN" -Fd -f dump`, restored},
		"tar":               {`pg_dump "$DSN" -Ft >dump`, restored},
		"clean":             {`pg_dump "$DSN" --clean --schema public >dump`, "2 1 owner 2 t 0 4MB"},
		"truncated rows":    {`pg_dump "$DSN" | sed '/^two/q' >dump`, "is truncated"},
		"truncated schema":  {`pg_dump "$DSN" | sed '/OWNER TO owner/q' >dump`, "is truncated"},
		"truncated archive": {`pg_dump "$DSN" -Fc | head -c -20 >dump`, "must be complete"},
		"schema only":       {`pg_dump "$DSN" --schema-only >dump`, "has no rows"},
		"cluster":           {`pg_dumpall -d "$DSN" >dump`, "pg_dumpall"},
		"newer version":     {`echo '-- Dumped from database version 99.1' >dump`, "Install PostgreSQL 99"},
		"psql command":      {`printf '%s\n' '\i rows.sql' >dump`, `psql command \i`},
		"missing extension": {`echo 'CREATE EXTENSION absent; CREATE TABLE t (a absent);' >dump`, "host lacks: absent"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := pgtest.Dir(t)
			command := devCommand{Dump: dsn, Database: "shop"}
			if c.script != "" {
				command.Dump = filepath.Join(dir, "dump")
				script := exec.Command("sh", "-c", c.script)
				script.Dir = dir
				script.Env = append(os.Environ(), "DSN="+dsn, "PATH="+staging.BinDir()+":"+os.Getenv("PATH"))
				if out, err := script.CombinedOutput(); err != nil {
					t.Fatalf("%s: %v\n%s", c.script, err, out)
				}
			}
			if got := describeRestore(t, command, dir); !strings.Contains(got, c.want) {
				t.Errorf("restore = %q, want %q", got, c.want)
			}
		})
	}
}

// describeRestore returns the result of restoredSQL, or the error as the user sees it.
func describeRestore(t *testing.T, command devCommand, dir string) (description string) {
	t.Helper()
	p, err := command.startPrimary(t.Context(), dir, io.Discard, slog.New(slog.DiscardHandler))
	if err != nil {
		if _, err := os.Stat(filepath.Join(dir, "primary")); err == nil {
			t.Error("a failed restore has left its data directory, want none")
		}
		var message strings.Builder
		terminal.PrintError(err, &message)
		return message.String()
	}
	defer func() { _ = p.server.Destroy(t.Context()) }()

	conn, err := p.connect(t.Context(), p.database)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if err := conn.QueryRow(t.Context(), restoredSQL).Scan(&description); err != nil {
		t.Fatal(err)
	}
	return description
}

func TestNamedRolesAreOwnersAndGrantees(t *testing.T) {
	t.Parallel()
	for sql, want := range map[string][]string{
		`ALTER OPERATOR FAMILY f USING btree OWNER TO "A b";`:                    {"A b"},
		`REVOKE ALL ON TABLE t FROM PUBLIC;`:                                     nil,
		`GRANT SELECT(a, b) ON TABLE t TO a WITH GRANT OPTION;`:                  {"a"},
		`ALTER DEFAULT PRIVILEGES FOR ROLE a GRANT ALL ON TABLES TO b;`:          {"a", "b"},
		`CREATE POLICY p ON t FOR SELECT TO a, b USING (x IS DISTINCT FROM y);`:  {"a", "b"},
		`SET SESSION AUTHORIZATION 'a';`:                                         {"a"},
		`ALTER TABLE t ATTACH PARTITION u FOR VALUES FROM (MINVALUE) TO ('10');`: nil,
	} {
		if got := namedRoles(sql); !slices.Equal(got, want) {
			t.Errorf("namedRoles(%s) = %q, want %q", sql, got, want)
		}
	}
}

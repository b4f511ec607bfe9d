package dump

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

// restoreText restores statements as if pg_dump had written them.
func restoreText(t *testing.T, server *pgtest.Server, sql string) error {
	t.Helper()
	path := filepath.Join(t.TempDir(), "dump.sql")
	if err := os.WriteFile(path, []byte("-- Dumped from database version 14.1\n"+sql+dumpTrailer+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := Open(t.Context(), path, "")
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	_, err = d.Restore(t.Context(), server.Conn(t, "postgres"), io.Discard)
	return err
}

// smallTablesSQL creates the tables t0 to t19, and loads the given rows into each. Each row records its session.
func smallTablesSQL(rowsOf func(table int) string) string {
	var tables, rows strings.Builder
	for i := range 20 {
		fmt.Fprintf(&tables, "CREATE TABLE t%d (day date) INHERITS (loaded);\n", i)
		fmt.Fprintf(&rows, "COPY t%d (day) FROM stdin;\n%s\\.\n", i, rowsOf(i))
	}
	return "SET DateStyle = DMY;\nCREATE TABLE loaded (pid int DEFAULT pg_backend_pid());\n" + tables.String() + rows.String()
}

func TestSmallTablesAreLoadedBySeveralSessionsBeforeTheNextStatement(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	sql := smallTablesSQL(func(int) string { return "31/01/2020\n30/01/2020\n" }) +
		"CREATE TABLE seen AS SELECT count(*), count(DISTINCT pid) > 1 AS is_parallel FROM loaded;\n"
	if err := restoreText(t, server, sql); err != nil {
		t.Fatal(err)
	}

	if got := fmt.Sprint(server.Query(t, "postgres", "TABLE seen")); got != "[[40 t]]" {
		t.Errorf("rows, and whether several sessions have loaded them = %s, want [[40 t]]", got)
	}
}

func TestErrorInASmallTableEndsTheRestoreAndNamesThatTable(t *testing.T) {
	t.Parallel()
	for _, faulty := range []int{3, 19} { // no statement follows the last
		t.Run(fmt.Sprint("t", faulty), func(t *testing.T) {
			t.Parallel()
			err := restoreText(t, pgtest.Start(t), smallTablesSQL(func(table int) string {
				if table == faulty {
					return "never\n"
				}
				return "31/01/2020\n"
			}))
			if want := fmt.Sprint("in: COPY t", faulty); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("error = %v, want %q in it", err, want)
			}
		})
	}
}

func TestConstraintMayReadATableThatIsStillLoading(t *testing.T) {
	t.Parallel()
	const sql = `CREATE TABLE kinds (id int CHECK (pg_sleep(0.3)::text = ''));
CREATE FUNCTION is_kind(int) RETURNS boolean LANGUAGE sql AS 'SELECT EXISTS (SELECT FROM public.kinds WHERE id = $1)';
CREATE TABLE things (kind int CHECK (public.is_kind(kind)));
COPY kinds (id) FROM stdin;
1
\.
COPY things (kind) FROM stdin;
1
\.
`
	if err := restoreText(t, pgtest.Start(t), sql); err != nil {
		t.Errorf("error = %v, want none", err)
	}
}

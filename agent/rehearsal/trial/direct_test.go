package trial

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/rehearsal/driver"
)

const inPlaceSQL = `CREATE ROLE deploy; GRANT CREATE ON SCHEMA public TO deploy; SET ROLE deploy;
	CREATE TABLE orders (id int PRIMARY KEY, note text, is_paid boolean);
	INSERT INTO orders SELECT i, 'note' || i, i % 2 = 0 FROM generate_series(1, 500) i;
	CREATE VIEW paid AS SELECT id FROM orders WHERE is_paid; RESET ROLE`

func TestLargeDatabaseIsTestedInPlaceAndRestoredAgainForFurtherTests(t *testing.T) {
	server := pgtest.Start(t)
	server.Exec(t, "postgres", inPlaceSQL)
	dir := pgtest.Dir(t)
	t.Setenv("TMPDIR", dir)
	dump := filepath.Join(dir, "dump.sql")
	text, err := server.Command(t.Context(), "pg_dump").Output()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dump, text, 0o600); err != nil {
		t.Fatal(err)
	}
	migration := filepath.Join(dir, "migration.sql")
	const script = `SET lock_timeout = '1s'; UPDATE orders SET note = NULL WHERE id <= 7;
		CREATE OR REPLACE VIEW paid AS SELECT id FROM orders WHERE is_paid AND id <> 444`
	if err := os.WriteFile(migration, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	test, err := driver.Prepare(driver.Request{Instance: "trial", Change: driver.Migrations{Path: migration}, Progress: func(string) {},
		Params: map[string]string{"statements": "5/s: SELECT id FROM paid WHERE id = $1", "duration": "10 ms", "max_block": "1 min"}})
	if err != nil {
		t.Fatal(err)
	}

	options := Options{Dump: dump, Database: "shop", TestsFiles: true, avoidsCopy: true,
		Out: io.Discard, Err: io.Discard, Logger: slog.New(slog.DiscardHandler), BeforeForcedExit: func(context.Context, func()) {}}
	run := func(tester driver.Tester) {
		for i, wantServers := range []int{1, 1, 2} { // the third test gets a copy
			conn, err := tester.Connect(t.Context(), "trial")
			if err != nil {
				t.Fatal(err)
			}
			_ = conn.Close(t.Context())
			servers, _ := filepath.Glob(filepath.Join(dir, "foreshadow-*", serversDir, "data", "*", "PG_VERSION"))
			if len(servers) != wantServers {
				t.Errorf("servers of test %d = %v, want %d", i+1, servers, wantServers)
			}

			causes := causesOf(t, test, tester)
			for _, want := range []string{"7 of 500 values are emptied", "finds 249 rows instead of 250"} {
				if !strings.Contains(causes, want) {
					t.Errorf("causes of test %d = %s\nwant %q", i+1, causes, want)
				}
			}
		}
	}
	if err := RunTest(t.Context(), options, Test{AddRemark: func(string) {}, Directly: run}); err != nil {
		t.Fatal(err)
	}
}

func causesOf(t *testing.T, test driver.Test, tester driver.Tester) (causes string) {
	t.Helper()
	report, err := test.RunOn(t.Context(), tester)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range report.Findings {
		causes += f.Cause + "\n"
	}
	return causes
}

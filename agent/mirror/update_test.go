package mirror_test

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/mirror"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/catalog"
)

func TestCommonChangesAreCopiedIncrementally(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]func(mirror.Options) mirror.Options{"large": mirror.Options.Large, "small": nil} {
		t.Run(name, func(t *testing.T) { smallChanges(t, size) })
	}
}

func smallChanges(t *testing.T, size func(mirror.Options) mirror.Options) {
	t.Parallel()
	const failed = `CREATE INDEX "Left behind" ON customers (id); UPDATE pg_index SET indisvalid = false WHERE indexrelid = '"Left behind"'::regclass`
	f := startWithoutPolling(t, shop+";"+failed, size)
	leftBehind := func() {
		t.Helper()
		const sql = `SELECT i.indexrelid::text, indisvalid::text, indisready::text FROM pg_index i WHERE indrelid = 'customers'::regclass AND NOT indisvalid`
		if got, want := must(t, f.session(t, "postgres"), sql), f.primary.Query(t, "shop", sql); len(got) != 1 || !equal(got, want) {
			t.Errorf("invalid indexes are %v, on the primary %v", got, want)
		}
	}

	leftBehind()
	for _, sql := range []string{
		"CREATE TABLE added (id serial PRIMARY KEY, c int REFERENCES customers, at timestamptz, note text DEFAULT 'x')",
		"ALTER TABLE customers ADD COLUMN more text NOT NULL DEFAULT 'y'; CREATE INDEX ON customers (more)",
		"GRANT SELECT, INSERT ON added TO reader; REVOKE ALL ON rls FROM reader",
		"CREATE ROLE late LOGIN IN ROLE reader; GRANT SELECT (at) ON added TO late",
		"CREATE FUNCTION fresh(int, text) RETURNS int LANGUAGE sql AS 'SELECT 1'; COMMENT ON FUNCTION fresh IS 'new'",
		"CREATE OR REPLACE FUNCTION twice(int) RETURNS int LANGUAGE sql AS 'SELECT $1 + $1'",
		"DROP FUNCTION fresh; DROP TABLE added; DROP ROLE late",
		"CREATE SEQUENCE numbers OWNED BY orders.total", // which changes nothing of the table itself
		"ALTER TABLE orders RENAME TO purchases",
	} {
		noted := must(t, f.session(t, "postgres"), "SELECT pg_catalog.txid_current()::text")[0][0]
		f.primary.Exec(t, "shop", sql)
		if err := f.Refresh(deadline(t)); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(sql, "TABLE customers") {
			f.wantChangedSince(t, "customers", noted)
		}
		if !f.Updated() {
			t.Errorf("the whole schema was copied for %s, want an incremental update", sql)
		}
	}

	leftBehind()
	f.sameAsWhole(t)
	noted := must(t, f.session(t, "postgres"), "SELECT pg_catalog.txid_current()::text")[0][0]
	f.primary.Exec(t, "shop", "CREATE TYPE size AS ENUM ('s', 'l')")
	if err := f.Refresh(deadline(t)); err != nil || f.Updated() {
		t.Fatalf("after CREATE TYPE: incremental = %t, %v; want a full copy", f.Updated(), err)
	}
	f.wantChangedSince(t, "customers", noted)
}

// wantChangedSince checks the xmin of a table's catalog row, by which clients detect schema changes.
func (f *fixture) wantChangedSince(t *testing.T, table, noted string) {
	t.Helper()
	const sql = "SELECT (age(xmin) <= age('%s'::xid))::text FROM pg_class WHERE oid = '%s'::regclass"
	if got := must(t, f.session(t, "postgres"), fmt.Sprintf(sql, noted, table)); got[0][0] != "true" {
		t.Errorf("%s is older than transaction %s, which a client knew before it changed", table, noted)
	}
}

// startWithoutPolling is like start, but only Refresh updates the mirror.
func startWithoutPolling(t *testing.T, schema string, options func(mirror.Options) mirror.Options) *fixture {
	p := pgtest.Start(t)
	p.CreateDatabase(t, "shop")
	p.Exec(t, "shop", schema)
	f := &fixture{primary: p, opts: mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("postgres", "shop"),
		CatalogSQL: catalog.SQL, Poll: time.Hour,
		Log: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug}))}}
	if options != nil {
		f.opts = options(f.opts)
	}
	f.run(t)
	return f
}

// sameAsWhole compares the mirror with a new one of the same primary.
func (f *fixture) sameAsWhole(t *testing.T) {
	t.Helper()
	whole := &fixture{primary: f.primary, opts: f.opts}
	whole.opts.Dir = pgtest.Dir(t)
	whole.run(t)
	defer whole.stop()
	got, want := described(t, f.Mirror), described(t, whole.Mirror)
	for _, text := range got {
		if !slices.Contains(want, text) {
			t.Errorf("a whole copy lacks\n%s", text)
		}
	}
	for _, text := range want {
		if !slices.Contains(got, text) {
			t.Errorf("only a whole copy has\n%s", text)
		}
	}
}

func described(t *testing.T, m *mirror.Mirror) (all []string) {
	entries, err := m.Dump(deadline(t), "shop")
	if err != nil {
		t.Fatal(err)
	}
	files, err := m.SchemaDump("shop")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{files.Roles, files.PreData, files.PostData} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, restore.Entries(string(text))...)
	}
	for _, e := range entries {
		all = append(all, strings.TrimSpace(e.SQL))
	}
	return all
}

func TestNewlyReadableTablesAreCopied(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	p.Exec(t, "postgres", "CREATE TABLE open (a int); CREATE TABLE secret (a int); CREATE ROLE agent LOGIN; GRANT SELECT ON open TO agent")
	f := &fixture{primary: p, opts: mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("agent", "postgres"),
		CatalogSQL: catalog.SQL, Poll: time.Hour, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}}
	f.run(t)
	p.Exec(t, "postgres", "GRANT pg_read_all_data TO agent")
	if err := f.Refresh(deadline(t)); err != nil {
		t.Fatal(err)
	}
	must(t, f.session(t, "postgres"), "SELECT a FROM secret")
}

// The files for instances are dumped from the private server by its superuser, whose settings the agent's role may not use.
func TestChangesAreCopiedAfterADumpForInstances(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	p.Exec(t, "postgres", "CREATE ROLE agent LOGIN IN ROLE pg_read_all_data")
	f := &fixture{primary: p, opts: mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("agent", "postgres"),
		CatalogSQL: catalog.SQL, Poll: time.Hour, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}}
	f.run(t)

	for _, table := range []string{"first", "second", "third"} {
		p.Exec(t, "postgres", "CREATE TABLE "+table+" (a int)")
		if !f.WaitCurrent(deadline(t)) {
			t.Fatalf("table %s was not copied", table)
		}
		if _, err := f.SchemaDump("postgres"); err != nil {
			t.Fatal(err)
		}
	}
}

package mirror_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"foreshadow/agent/mirror"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/catalog"
	"foreshadow/sql/sqlerr"
)

func TestRefreshAfterSchemaChange(t *testing.T) {
	t.Parallel()
	f := start(t, shop+"; CREATE ROLE tenant; GRANT tenant TO clerk")
	idle, busy, gone, late := f.session(t, "clerk"), f.session(t, "clerk"), f.session(t, "spy"), f.session(t, "clerk")
	tenant := f.session(t, "clerk")
	must(t, tenant, "SET ROLE tenant")
	for _, sql := range []string{"SET search_path = public, pg_temp", "SET foreshadow.as_of = 'then'",
		"SET work_mem = '7MB'", "SET TimeZone = 'Asia/Tokyo'", "SELECT set_config('request.jwt.claims', 'me', false)",
		"SELECT set_config(lower('app.tenant'), 'a', true)",
		"PREPARE mine AS SELECT count(*) FROM orders", "LISTEN news"} {
		must(t, idle, sql)
	}
	ctx := deadline(t)
	prepared, _, _, err := idle.Prepare(ctx, "SELECT current_setting('work_mem'), 'mood'::regtype::oid", nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := idle.Sync(ctx); err != nil {
		t.Fatal(err)
	}
	mood := must(t, busy, "SELECT 'mood'::regtype::oid")
	must(t, busy, "BEGIN")
	must(t, busy, "SELECT 1")

	f.primary.Exec(t, "shop", "CREATE TABLE added (a int); ALTER TABLE orders ADD COLUMN note text; CREATE ROLE fresh; "+
		"GRANT SELECT ON secret TO reader; DROP OWNED BY spy; DROP ROLE spy; REVOKE tenant FROM clerk")
	changed := time.Now()
	f.waitForTable(t, "added")
	t.Logf("the schema change was seen after %v", time.Since(changed))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	late.Schema(ended)
	must(t, late, "SELECT 1") // the end of a statement does not end the session that moved for it
	if got := must(t, busy, "SELECT to_regclass('added')"); got[0][0] != pgtest.Null {
		t.Error("an open transaction sees the new schema, want the old one")
	}
	must(t, busy, "COMMIT")
	if got := must(t, busy, "SELECT to_regclass('added')"); got[0][0] != "added" {
		t.Error("the session did not move after its transaction")
	}
	if got := must(t, busy, "SELECT 'mood'::regtype::oid"); got[0][0] != mood[0][0] {
		t.Errorf("the type's OID changed from %v to %v", mood, got)
	}
	must(t, busy, "EXPLAIN SELECT note FROM orders, secret")
	if got := must(t, idle, "SELECT current_setting('search_path'), current_setting('foreshadow.as_of'), "+
		"current_setting('TimeZone')"); strings.Join(got[0], "|") != "public, pg_temp|then|Asia/Tokyo" {
		t.Errorf("settings after the move: %v, want the session's own", got)
	}
	if got := must(t, idle, "SELECT current_setting('request.jwt.claims', true)"); got[0][0] != "me" {
		t.Errorf("a custom setting after the move: %v, want me", got)
	}
	fails(t, tenant, "28000", "SELECT 1") // it must not go on with the rights of clerk
	must(t, idle, "EXECUTE mine")
	if got := must(t, idle, "SELECT * FROM pg_listening_channels()"); got[0][0] != "news" {
		t.Error("LISTEN was lost")
	}
	r, err := idle.Execute(ctx, prepared, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := readAll(ctx, r); err != nil || got[0][0] != "7MB" {
		t.Errorf("prepared statement after the move = %v, %v; want 7MB", got, err)
	}
	if err := idle.Sync(ctx); err != nil {
		t.Fatal(err)
	}
	fails(t, gone, "28000", "SELECT 1") // its role was dropped
	if !f.hasRole(t, "fresh") || f.hasRole(t, "spy") {
		t.Error("roles are not those of the primary")
	}
}

func TestNothingIsRebuiltWithoutNeed(t *testing.T) {
	t.Parallel()
	f := start(t, shop)
	before, err := f.SchemaDump("shop")
	if err != nil {
		t.Fatal(err)
	}
	f.primary.Exec(t, "shop", "CREATE TEMP TABLE x (a int); TRUNCATE orders; REFRESH MATERIALIZED VIEW daily; "+
		"INSERT INTO secret VALUES (1); ANALYZE; SELECT nextval('orders_id_seq')")
	f.primary.Exec(t, "shop", "VACUUM FULL orders")
	if err := f.Refresh(deadline(t)); err != nil {
		t.Fatal(err)
	}

	if after, err := f.SchemaDump("shop"); err != nil || after != before {
		t.Errorf("dump after changes of rows = %v, %v; want %v", after, err, before)
	}
	f.primary.Exec(t, "shop", "REVOKE SELECT ON orders FROM reader")
	if err := f.Refresh(deadline(t)); err != nil {
		t.Fatal(err)
	}
	if after, err := f.SchemaDump(""); err != nil || after == before {
		t.Errorf("dump after REVOKE = %v, %v; want a new one", after, err)
	}
	fails(t, f.session(t, "clerk"), "42501", "EXPLAIN SELECT * FROM orders")
}

func TestServesWithoutThePrimary(t *testing.T) {
	t.Parallel()
	f := start(t, shop)
	s := f.session(t, "clerk")
	if _, err := f.SchemaDump("shop"); err != nil { // which writes files
		t.Fatal(err)
	}
	if err := f.primary.Kill(); err != nil {
		t.Fatal(err)
	}

	must(t, s, "EXPLAIN SELECT * FROM orders")
	if err := f.Refresh(deadline(t)); err == nil {
		t.Error("Refresh succeeded without the primary, want an error")
	}
	f.stop()
	fails(t, s, "57P01", "SELECT 1")
	files, _ := filepath.Glob(f.opts.Dir + "/generation-*/*.*")
	for _, file := range files { // an earlier version let every account read them
		wantPrivateFile(t, file)
		if err := os.Chmod(file, 0o644); err != nil {
			t.Fatal(err)
		}
	}

	f.opts.CatalogSQL = strings.Replace(catalog.SQL, "foreshadow.change_log (", "foreshadow.change_log (newer int, ", 1)
	f.run(t) // the agent, of a newer version, restarts while the primary is down
	must(t, f.session(t, "clerk"), "SELECT newer FROM foreshadow.change_log")
	for _, file := range files {
		wantPrivateFile(t, file)
	}

	must(t, f.session(t, "clerk"), "EXPLAIN SELECT * FROM orders")
	if err := f.primary.Start(deadline(t)); err != nil {
		t.Fatal(err)
	}
	f.primary.Exec(t, "shop", "CREATE TABLE added (a int)")
	f.waitForTable(t, "added")
	if left, _ := filepath.Glob(f.opts.Dir + "/generation-*"); len(left) > 2 {
		t.Errorf("generations = %v, want at most 2", left)
	}
}

// wantPrivateFile checks the mode of a schema file, whose functions and settings can contain secrets.
func wantPrivateFile(t *testing.T, file string) {
	t.Helper()
	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if info.Mode().Perm() != 0o600 {
		t.Errorf("mode of %s = %s, want 0600", file, info.Mode())
	}
}

func TestOnlyCleanlyStoppedServerIsReusedAfterReboot(t *testing.T) {
	t.Parallel()
	f := start(t, shop)
	generation := func() string {
		left, err := filepath.Glob(f.opts.Dir + "/generation-*")
		if err != nil || len(left) != 1 {
			t.Fatalf("generations = %v, %v; want one", left, err)
		}
		return left[0]
	}

	mark := filepath.Join(generation(), "mark") // removed by a new build
	if err := os.WriteFile(mark, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	otherBoot := func() {
		f.stop()
		file := filepath.Join(generation(), "info.json")
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		text = regexp.MustCompile(`"Boot": "[^"]*"`).ReplaceAll(text, []byte(`"Boot": "another"`))
		if err := os.WriteFile(file, text, 0o644); err != nil {
			t.Fatal(err)
		}
	}

	otherBoot()
	f.run(t)
	if _, err := os.Stat(mark); err != nil {
		t.Error("a cleanly stopped server was rebuilt, want it reused")
	}
	otherBoot()
	if err := os.WriteFile(filepath.Join(generation(), "data", "postmaster.pid"), []byte("999999\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f.run(t)
	if _, err := os.Stat(mark); err == nil {
		t.Error("a server that crashed with its host was reused, want it rebuilt")
	}
	must(t, f.session(t, "clerk"), "EXPLAIN SELECT * FROM orders")
}

func TestServerThatDiesIsStartedAgain(t *testing.T) {
	t.Parallel()
	f := start(t, shop)
	s := f.session(t, "clerk")
	pid, err := strconv.Atoi(must(t, s, "SELECT pg_backend_pid()")[0][0])
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil { // PostgreSQL then restarts itself
		t.Fatal(err)
	}
	fails(t, s, "57P01", "SELECT 1")
	fails(t, s, "57P01", "SELECT 1")
	pacetest.Eventually(t, "the server accepts sessions again", func() bool {
		s, err := f.Session(deadline(t), "clerk", nil)
		if err == nil {
			_ = s.Close()
		}
		return err == nil
	})
}

func TestSchemaFilesBuildAnInstance(t *testing.T) {
	t.Parallel()
	f := start(t, shop)
	dump, err := f.SchemaDump("shop")
	if err != nil {
		t.Fatal(err)
	}

	p := pgtest.Start(t)
	p.CreateDatabase(t, "next")
	for _, path := range []string{dump.Roles, dump.PreData, dump.PostData} {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(b), "secret'") || strings.Contains(string(b), " SUPERUSER") {
			t.Errorf("%s holds a password or a superuser", path)
		}
		b = []byte(strings.Replace(string(b), `CREATE ROLE "postgres"`, `-- `, 1))
		p.Exec(t, "next", string(b))
	}

	if got := p.Query(t, "next", "SELECT count(*) FROM pg_constraint WHERE connamespace = 'public'::regnamespace "+
		"AND contype <> 'n'"); got[0][0] != "6" {
		t.Errorf("constraints: %v, want 6", got)
	}
}

func TestObjectsOtherThanTablesAreCopied(t *testing.T) {
	t.Parallel()
	f := start(t, shop)
	s := f.session(t, "postgres")
	if pgtest.Major(t) >= 15 {
		conn := f.primary.Conn(t, "shop")
		for _, sql := range []string{"SET allow_in_place_tablespaces = on", "CREATE TABLESPACE elsewhere LOCATION ''",
			"ALTER TABLE orders SET TABLESPACE elsewhere", "ALTER INDEX customers_pkey SET TABLESPACE elsewhere",
			`CREATE TABLE "it's $do$ $$" () TABLESPACE elsewhere`} {
			if _, err := conn.Exec(t.Context(), sql); err != nil {
				t.Fatal(err)
			}
		}

		const placed = "SELECT c.relname, s.oid FROM pg_class c JOIN pg_tablespace s ON s.oid = c.reltablespace WHERE spcname = 'elsewhere' ORDER BY 1"
		pacetest.Eventually(t, "the tablespaces are copied", func() bool {
			return equal(must(t, s, placed), f.primary.Query(t, "shop", placed))
		})
		scratch, err := f.Scratch(deadline(t), "shop", nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := scratch.Exec(t.Context(), "CREATE INDEX far ON orders (total) TABLESPACE elsewhere"); err != nil {
			t.Error(err)
		}
		scratch.Close()
	}

	for _, c := range []struct{ change, question string }{
		{"CREATE STATISTICS together ON customer, total FROM orders",
			"SELECT 1 FROM pg_statistic_ext WHERE stxname = 'together'"},
		{"CREATE OPERATOR <=> (LEFTARG = int, RIGHTARG = int, FUNCTION = int4pl)",
			"SELECT 1 FROM pg_operator WHERE oprname = '<=>'"},
		{"CREATE CAST (bool AS money) WITH INOUT", "SELECT 1 FROM pg_cast WHERE castsource = 'bool'::regtype " +
			"AND casttarget = 'money'::regtype"},
		{"CREATE COLLATION plain (LOCALE = 'C')", "SELECT 1 FROM pg_collation WHERE collname = 'plain'"},
		{"CREATE TEXT SEARCH CONFIGURATION ours (COPY = simple)", "SELECT 1 FROM pg_ts_config WHERE cfgname = 'ours'"},
		{"ALTER TEXT SEARCH CONFIGURATION ours DROP MAPPING FOR email",
			"SELECT 1 WHERE NOT EXISTS (SELECT FROM pg_ts_config_map m JOIN pg_ts_config c ON c.oid = mapcfg " +
				"WHERE cfgname = 'ours' AND maptokentype = 4)"},
	} {
		f.primary.Exec(t, "shop", c.change)
		f.Changed()
		pacetest.Eventually(t, "the copy reflects "+c.change, func() bool { return len(must(t, s, c.question)) == 1 })
	}
}

func TestMissingTypeBecomesText(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	p.CreateDatabase(t, "shop")
	lib, err := os.ReadFile(filepath.Join(p.Query(t, "shop",
		"SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'")[0][0], "hstore.so"))
	if err != nil {
		t.Fatal(err)
	}

	dir := pgtest.Dir(t)
	away := filepath.Join(dir, "away.so")
	if err := os.WriteFile(away, lib, 0o755); err != nil {
		t.Fatal(err)
	}
	p.Exec(t, "shop", strings.ReplaceAll(`CREATE TYPE pairs;
		CREATE FUNCTION pairs_in(cstring) RETURNS pairs AS 'LIB', 'hstore_in' LANGUAGE c STRICT IMMUTABLE;
		CREATE FUNCTION pairs_out(pairs) RETURNS cstring AS 'LIB', 'hstore_out' LANGUAGE c STRICT IMMUTABLE;
		CREATE TYPE pairs (INPUT = pairs_in, OUTPUT = pairs_out, INTERNALLENGTH = -1, STORAGE = extended);
		CREATE TABLE things (id int PRIMARY KEY, p pairs, ps pairs[]); CREATE VIEW v AS SELECT p FROM things;
		CREATE TABLE fine (a int);`, "LIB", away))
	if err := os.Remove(away); err != nil {
		t.Fatal(err)
	}

	f := &fixture{primary: p, opts: mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("postgres", "shop"),
		CatalogSQL: catalog.SQL,
		Log:        slog.New(slog.NewTextHandler(t.Output(), nil))}}
	f.run(t)
	if w := strings.Join(f.Warnings("shop"), "\n"); !strings.Contains(w, "type public.pairs is replaced by text") {
		t.Errorf("warnings: %s, want one about the replaced type", w)
	}

	s := f.session(t, "postgres")
	for _, q := range []string{"SELECT atttypid FROM pg_attribute WHERE attrelid = 'things'::regclass AND attnum > 0 " +
		"ORDER BY attnum", "SELECT 'v'::regclass::oid, 'fine'::regclass::oid"} {
		if got, want := must(t, s, q), p.Query(t, "shop", q); !equal(got, want) {
			t.Errorf("%s: %v, want %v", q, got, want)
		}
	}
	must(t, s, "SELECT p, ps FROM things")
}

func TestUnreadableTablesAreOmittedWithAWarning(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	p.CreateDatabase(t, "shop")
	p.Exec(t, "shop", shop+"; CREATE ROLE agent LOGIN; GRANT SELECT ON orders, customers TO agent")
	f := &fixture{primary: p, opts: mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("agent", "shop"),
		CatalogSQL: catalog.SQL,
		Log:        slog.New(slog.NewTextHandler(t.Output(), nil))}}
	f.run(t)
	if w := strings.Join(f.Warnings("shop"), "\n"); !strings.Contains(w, "public.secret is left out") {
		t.Errorf("warnings: %s, want one about the omitted table", w)
	}
	s := f.session(t, "clerk")
	must(t, s, "EXPLAIN SELECT * FROM orders")
	fails(t, s, "42P01", "SELECT * FROM secret")
}

func TestFallbackOIDsCannotCollideWithThePrimarys(t *testing.T) {
	t.Parallel()
	bin, err := postgres.FindBinDir()
	if err != nil {
		t.Fatal(err)
	}
	programs, err := filepath.Glob(filepath.Join(bin, "*"))
	if err != nil {
		t.Fatal(err)
	}

	own := pgtest.Dir(t)
	for _, program := range programs {
		if err := os.Symlink(program, filepath.Join(own, filepath.Base(program))); err != nil {
			t.Fatal(err)
		}
	}

	dump := filepath.Join(own, "pg_dump")
	if err := os.Remove(dump); err != nil {
		t.Fatal(err)
	}
	refuse := func(when string) {
		script := "#!/bin/sh\ncase \" $* \" in *--binary-upgrade*) " + when + " { echo refused >&2; exit 1; };; esac\nexec '" + filepath.Join(bin, "pg_dump") + "' \"$@\"\n"
		if err := os.WriteFile(dump, []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	refuse("")
	p := pgtest.Start(t)
	p.CreateDatabase(t, "shop")
	p.Exec(t, "shop", "CREATE TABLE a (); CREATE TABLE b ()")
	f := &fixture{primary: p, opts: mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("postgres", "shop"),
		CatalogSQL: catalog.SQL, BinDir: own}}
	f.run(t)
	got := must(t, f.session(t, "postgres"), "SELECT count(*), min(oid::int8) >= 1000000000 FROM pg_class WHERE relname IN ('a', 'b')")
	if want := [][]string{{"2", "t"}}; !equal(got, want) {
		t.Errorf("count of tables, and whether their OIDs are in the separate range = %v, want %v", got, want)
	}

	f.stop()
	refuse("mkdir '" + filepath.Join(own, "refused") + "' 2> /dev/null &&") // only once
	f.opts.Dir = pgtest.Dir(t)
	f.run(t)
	const oid = "SELECT 'a'::regclass::oid"
	if got, want := must(t, f.session(t, "postgres"), oid), p.Query(t, "shop", oid); !equal(got, want) {
		t.Errorf("OID after a transient failure = %v, want %v", got, want)
	}
	if _, err := os.Stat(filepath.Join(own, "refused")); err != nil {
		t.Errorf("pg_dump never failed, want one failure: %v", err)
	}
}

func TestSessionsAreRefusedBeforeTheFirstCopy(t *testing.T) {
	t.Parallel()
	m, err := mirror.New(mirror.Options{Dir: pgtest.Dir(t), SourceDSN: "host=/nowhere user=x dbname=y password=hidden",
		CatalogSQL: catalog.SQL})
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	if _, err := m.Session(ctx, "x", nil); sqlerr.Code(err) != "57P03" {
		t.Errorf("Session: %v, want SQLSTATE 57P03", err)
	}

	if err := m.Refresh(ctx); err == nil || strings.Contains(err.Error(), "hidden") {
		t.Error(err)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
	if _, err := mirror.New(mirror.Options{}); err == nil {
		t.Error("empty options were accepted")
	}
}

// TestPrefersPrimarysVersion is not parallel, because it changes where programs are found.
func TestPrefersPrimarysVersion(t *testing.T) {
	p := pgtest.Start(t)
	p.CreateDatabase(t, "shop")
	bin, err := postgres.FindBinDir()
	if err != nil {
		t.Fatal(err)
	}
	root := pgtest.Dir(t)
	own, newer := filepath.Join(root, strconv.Itoa(pgtest.Major(t)), "bin"), filepath.Join(root, "99", "bin")
	if err := errors.Join(os.MkdirAll(filepath.Dir(own), 0o755), os.Symlink(bin, own), os.MkdirAll(newer, 0o755),
		os.WriteFile(filepath.Join(newer, "initdb"), nil, 0o600), os.WriteFile(filepath.Join(newer, "postgres"), nil, 0o600),
	); err != nil {
		t.Fatal(err)
	}
	usual := postgres.PackageDirs
	t.Cleanup(func() { postgres.PackageDirs = usual })
	postgres.PackageDirs = []string{filepath.Join(root, "*", "bin")}
	t.Setenv(postgres.EnvBin, "")

	f := &fixture{primary: p, opts: mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("postgres", "shop"), CatalogSQL: catalog.SQL}}
	for _, run := range []string{"first", "second"} {
		f.run(t)
		if got := f.Properties("shop").BinDir; got != own {
			t.Errorf("in the %s run, instances would use %q instead of %q", run, got, own)
		}
		f.stop()
	}
}

// A generated column survives when its function is replaced or renamed.
func TestFunctionOfGeneratedColumnChanges(t *testing.T) {
	t.Parallel()
	f := start(t, `CREATE FUNCTION scaled(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 2 * $1';
		CREATE TABLE numbers (n int, g int GENERATED ALWAYS AS (scaled(n)) STORED)`)
	s := f.session(t, "postgres")
	const function = "SELECT proname, prosrc FROM pg_proc WHERE pronamespace = 'public'::regnamespace"
	for _, change := range []string{
		"CREATE OR REPLACE FUNCTION scaled(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 3 * $1'",
		"ALTER FUNCTION scaled RENAME TO tripled",
	} {
		f.primary.Exec(t, "shop", change)
		f.Changed()
		pacetest.Eventually(t, "the copy reflects "+change, func() bool {
			return equal(must(t, s, function), f.primary.Query(t, "shop", function))
		})
		must(t, s, "SELECT g FROM numbers")
	}
}

func (f *fixture) waitForTable(t *testing.T, name string) {
	t.Helper()
	s := f.session(t, "clerk")
	defer s.Close()
	pacetest.Eventually(t, "table "+name+" is visible", func() bool {
		return must(t, s, "SELECT to_regclass($1)", name)[0][0] == name
	})
}

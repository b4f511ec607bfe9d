package ingest

import (
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

func TestCopiedWaitsForNewAndRewrittenTables(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE TABLE old (id int PRIMARY KEY); CREATE TABLE swapped (id int PRIMARY KEY); CREATE TABLE bare ();"+
		"CREATE TABLE prices (id int PRIMARY KEY, v int); INSERT INTO prices VALUES (1, 1)")
	a := launchAs(t, pg, pg.DSN("postgres", "postgres"), shadow.Options{Dir: t.TempDir()}, Options{Renew: time.Hour})
	a.ready()
	complete := func() history.LSN {
		t.Helper()
		pacetest.Eventually(t, "no table is being copied", func() bool { return a.in.Copied(t.Context()) == nil })
		at, _, err := a.store.Position(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return at
	}
	needs := func(at history.LSN, want string) {
		t.Helper()
		var names []string
		for _, r := range a.store.ReadableAt(at) {
			names = append(names, r.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("tables at %s = %q, want %q", at, got, want)
		}
	}
	before := complete()

	migrate := func(sql string, tables ...string) history.LSN {
		t.Helper()
		pg.Exec(t, "postgres", sql)
		at := complete()
		for _, table := range tables {
			if got, err := a.shadowed(a.oid(table), at); err != nil || differ(got, a.primary(table)) != "" {
				t.Errorf("%s has %v, %v; want %v", table, got, err, a.primary(table))
			}
		}
		return at
	}
	migrate("ALTER TABLE prices ALTER v TYPE bigint USING v * 100", "prices")
	after := migrate(`CREATE TABLE fresh (id int PRIMARY KEY); INSERT INTO fresh VALUES (1), (2);
		CREATE UNLOGGED TABLE carts (id int PRIMARY KEY); INSERT INTO carts VALUES (3);
		DROP TABLE swapped; CREATE TABLE swapped (id int PRIMARY KEY)`, "fresh", "carts")
	needs(after, "carts fresh old prices swapped")
	needs(before, "old prices swapped")
	needs(1, "carts fresh old prices swapped")

	if _, err := pg.Conn(t, "postgres").PgConn().Exec(t.Context(), "BEGIN; INSERT INTO old VALUES (1)").ReadAll(); err != nil {
		t.Fatal(err)
	}
	pg.Exec(t, "postgres", "ALTER PUBLICATION foreshadow DROP TABLE old") // its copy has to wait for that transaction
	pacetest.Eventually(t, "the table's rows are not known", func() bool { return len(a.store.Unsynced()) > 0 })
	needs(after, "carts fresh old prices swapped")
	a.in.copyWait = 500 * time.Millisecond
	if err := a.in.Copied(t.Context()); sqlerr.Code(err) != sqlerr.ObjectNotInState || !strings.Contains(err.Error(), "public.old") {
		t.Errorf("while a table waits for its copy: %v; want SQLSTATE 55000 that names public.old", err)
	}
}

func TestReadyOnceLastMissingTableIsDropped(t *testing.T) {
	t.Parallel()
	pg, dir := pgtest.Start(t), t.TempDir()
	pg.Exec(t, "postgres", "CREATE TABLE kept (id int PRIMARY KEY); CREATE TABLE gone (id int PRIMARY KEY)")
	a := run(t, pg, dir)
	writer := pg.Conn(t, "postgres")
	if _, err := writer.Exec(t.Context(), "BEGIN; INSERT INTO gone VALUES (1)"); err != nil {
		t.Fatal(err)
	}
	pg.Exec(t, "postgres", "ALTER PUBLICATION foreshadow DROP TABLE gone")
	pacetest.Eventually(t, "the table's rows are not known", func() bool { return len(a.store.Unsynced()) > 0 })
	a.stop()
	a = launch(t, pg, dir)
	pacetest.Eventually(t, "the stream runs", func() bool { return a.in.Status().State == Streaming })
	if _, err := writer.Exec(t.Context(), "DROP TABLE gone; COMMIT"); err != nil {
		t.Fatal(err)
	}
	a.ready()
}

func TestParentIsIncompleteWhileItsPartitionIsCopied(t *testing.T) {
	t.Parallel()
	a, release := heldReread(t, t.TempDir(), partCopied)
	a.in.copyWait = 100 * time.Millisecond
	a.pg.Exec(t, "postgres", "CREATE TABLE parent (id int); ALTER TABLE large INHERIT parent")
	named := []uint32{a.oid("parent")}
	if _, err := a.in.WaitForAllTables(t.Context(), named); err == nil || sqlerr.Code(err) != sqlerr.ObjectNotInState {
		t.Errorf("during the copy: %v, want SQLSTATE %s", err, sqlerr.ObjectNotInState)
	}

	release()
	a.awaitEqual("large")
	if _, err := a.in.WaitForAllTables(t.Context(), named); err != nil {
		t.Errorf("after the copy: %v, want no error", err)
	}
}

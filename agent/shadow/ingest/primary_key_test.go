package ingest

import (
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
)

func (a *agent) usesKey(table string) bool {
	return a.store.Erasing().Tables(a.oid(table), "public", table)[0].KeyConstraint != 0
}

func TestFullIdentityUsesPrimaryKeyOnlyWhileItHolds(t *testing.T) {
	t.Parallel()
	pg, dir := pgtest.Start(t), t.TempDir()
	pg.Exec(t, "postgres", `CREATE TABLE t (id int PRIMARY KEY, n int); ALTER TABLE t REPLICA IDENTITY FULL;
		CREATE TABLE deferred (id int PRIMARY KEY DEFERRABLE, n int); ALTER TABLE deferred REPLICA IDENTITY FULL;
		INSERT INTO t SELECT g, g FROM generate_series(1, 9) g; INSERT INTO deferred TABLE t`)
	a := run(t, pg, dir)
	a.ready()
	check := func(sql string, wantKey bool) {
		t.Helper()
		pg.Exec(t, "postgres", sql)
		a.catchUp()
		pacetest.Eventually(t, "the key is used as expected", func() bool { return a.usesKey("t") == wantKey })
		pg.Exec(t, "postgres", "UPDATE t SET n = n + 100; UPDATE deferred SET id = id + 1")
		a.catchUp()
		a.awaitEqual("t")
		a.awaitEqual("deferred")
		a.checkNothingWasCopiedAgain()
		if a.usesKey("t") != wantKey || a.usesKey("deferred") {
			t.Fatalf("after %s: keys in use = %t, %t; want %t, false", sql, a.usesKey("t"), a.usesKey("deferred"), wantKey)
		}
	}

	const (
		duplicate = "ALTER TABLE t DROP CONSTRAINT t_pkey; INSERT INTO t SELECT id, -n FROM t; "
		restore   = "DELETE FROM t WHERE n > 0; UPDATE t SET n = -n; ALTER TABLE t ADD PRIMARY KEY (id); "
	)
	check("UPDATE t SET id = id + 10", true)
	check("ALTER TABLE t ADD added int DEFAULT 1; DELETE FROM t WHERE id = 11", true)
	check(duplicate, false)
	check("DELETE FROM t a USING t b WHERE a.id = b.id AND a.n < b.n; ALTER TABLE t ADD PRIMARY KEY (id)", true)
	check(duplicate+restore, true)

	a.stop() // the catalog then shows a key for all changes
	pg.Exec(t, "postgres", duplicate)
	pg.Exec(t, "postgres", restore)
	a = run(t, pg, dir)
	check("DELETE FROM t WHERE id = 12", true)

	// The stream can be ahead of the catalog while a commit waits for a standby.
	dropping := pg.Conn(t, "postgres")
	if _, err := dropping.Exec(t.Context(), "BEGIN; ALTER TABLE t DROP CONSTRAINT t_pkey"); err != nil {
		t.Fatal(err)
	}
	cat, err := a.in.o.Source.Catalog(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range cat.Tables {
		if rel := table.Relation; rel.KeyConstraint != 0 {
			t.Errorf("constraint of %s while it is being dropped = %d, want 0", rel.Name, rel.KeyConstraint)
		}
	}
	if _, err := dropping.Exec(t.Context(), "ROLLBACK"); err != nil {
		t.Fatal(err)
	}
	check("ALTER TABLE t ADD after_rollback int", true)
	a.stop()
	rebuild(t, dir)
}

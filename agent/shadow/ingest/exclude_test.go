package ingest

import (
	"path/filepath"
	"sync"
	"testing"

	"foreshadow/agent/postgres/exclusion"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
)

// A commit that waits for a synchronous standby is streamed before the catalog shows its columns.
func TestExclusionsApplyToColumnsOfInvisibleCommit(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "synchronous_standby_names=absent", "synchronous_commit=local")
	pg.Exec(t, "postgres", `CREATE TABLE plain (id int PRIMARY KEY); INSERT INTO plain VALUES (1);
		CREATE TABLE users (id int PRIMARY KEY, gone int, secret text); INSERT INTO users VALUES (1);
		ALTER TABLE users DROP gone`)
	rules, err := exclusion.Open(exclusion.Options{Entries: []string{"*.*.secret"}, Path: filepath.Join(t.TempDir(), "matches")})
	if err != nil {
		t.Fatal(err)
	}
	a := launchFrom(t, pg, capture.Options{DSN: pg.DSN("postgres", "postgres"), Exclusions: rules},
		shadow.Options{Dir: t.TempDir()}, Options{})
	a.ready()
	a.catchUp()

	var migration sync.WaitGroup
	migration.Go(func() {
		pg.Exec(t, "postgres", `SET synchronous_commit = on; ALTER TABLE plain ADD secret text;
			UPDATE plain SET secret = 'planted'; ALTER TABLE users ADD city text; UPDATE users SET city = 'Oslo'`)
	})
	pacetest.Eventually(t, "the waiting commit is stored", func() bool {
		return a.in.Status().Changes >= 2 &&
			len(a.query("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")) > 0
	})
	migration.Wait()

	pg.Exec(t, "postgres", "ALTER TABLE users DROP secret") // for the comparison
	a.catchUp()
	leaked, err := a.store.Query(t.Context(), history.Query{SQL: "SELECT after FROM log WHERE contains(after, 'planted')"})
	if err != nil {
		t.Fatal(err)
	}
	defer leaked.Close()
	for batch, err := range result.Batches(t.Context(), leaked) {
		if err != nil {
			t.Fatal(err)
		}
		t.Errorf("changes with an excluded value = %s, want none", batch.Columns[0].Bytes)
	}
	a.awaitEqual("users")
}

func TestFilteredStreamStaysConnectedWhileTableIsCopiedAgain(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", rereadSchema+"; CREATE TABLE users (id int PRIMARY KEY, secret text)")
	rules, err := exclusion.Open(exclusion.Options{Entries: []string{"*.*.secret"}, Path: filepath.Join(t.TempDir(), "matches")})
	if err != nil {
		t.Fatal(err)
	}
	a := launchFrom(t, pg, capture.Options{DSN: pg.DSN("postgres", "postgres"), Exclusions: rules},
		shadow.Options{Dir: t.TempDir()}, Options{})
	a.ready()
	a.catchUp()

	sender := func() string { return pg.Query(t, "postgres", "SELECT active_pid FROM pg_replication_slots")[0][0] }
	before := sender()
	pg.Exec(t, "postgres", rewriteLarge+"; "+writeLarge)
	a.awaitEqual("large")
	a.catchUp()
	if got := sender(); got != before {
		t.Errorf("WAL sender = %s, want still %s", got, before)
	}
}

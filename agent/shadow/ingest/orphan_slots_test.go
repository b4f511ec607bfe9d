package ingest

import (
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
)

func TestOwnSlotIsRecognizedAfterDatabaseRename(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.CreateDatabase(t, "prod")
	pg.Exec(t, "prod", "CREATE TABLE old (id int PRIMARY KEY); INSERT INTO old VALUES (1)")
	dir := t.TempDir()
	a := launchAs(t, pg, pg.DSN("postgres", "prod"), shadow.Options{Dir: dir}, Options{})
	a.ready()
	a.stop()

	pg.Exec(t, "postgres", "ALTER DATABASE prod RENAME TO retired")
	pg.CreateDatabase(t, "prod")
	pg.Exec(t, "prod", "CREATE TABLE fresh (id int PRIMARY KEY); INSERT INTO fresh VALUES (1), (2)")
	a = launchAs(t, pg, pg.DSN("postgres", "prod"), shadow.Options{Dir: dir}, Options{})
	a.progress("the database that has the name now is copied", func() bool {
		st, err := a.store.State(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, one := range st.Tables {
			if one.Relation.Name == "fresh" && one.Synced {
				return true
			}
		}
		return false
	})
	a.stop()

	db, err := shadow.Open(t.Context(), shadow.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	via, err := capture.New(capture.Options{DSN: pg.DSN("postgres", "postgres")})
	if err != nil {
		t.Fatal(err)
	}
	defer via.Close(t.Context())
	expect := func(want bool) {
		t.Helper()
		if slot, own, err := OrphanSlot(t.Context(), db, via); err != nil || !slot.Exists || own != want {
			t.Errorf("the slot is %+v, own %t, error %v; want it to exist with own %t", slot, own, err, want)
		}
	}
	expect(true)
	pg.Exec(t, "prod", "SELECT pg_drop_replication_slot('foreshadow')")
	pg.Exec(t, "prod", "SELECT pg_create_logical_replication_slot('foreshadow', 'pgoutput')")
	expect(false)
}

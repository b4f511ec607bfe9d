package ingest

import (
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

func TestRecentTimeIsCompleteOrRefused(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE TABLE notes (id int PRIMARY KEY)")
	a := run(t, pg, t.TempDir())
	a.catchUp()
	notes := a.oid("notes")
	for n := range 3 {
		pg.Exec(t, "postgres", "INSERT INTO notes SELECT count(*) FROM notes")
		at := time.Now()
		if err := a.in.Reached(t.Context(), at); err != nil {
			t.Fatal(err)
		}
		moment, err := a.store.Moment(t.Context(), history.AsOf{Time: at})
		if err != nil {
			t.Fatal(err)
		}
		if rows, err := a.then(notes, moment.LSN); err != nil || len(rows) != n+1 {
			t.Errorf("%d rows after %d commits, %v; want %v", len(rows), n+1, err, n+1)
		}
	}

	if err := pg.Stop(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	if err := a.in.Reached(t.Context(), time.Now()); sqlerr.Code(err) != sqlerr.SnapshotTooOld {
		t.Errorf("without a primary: %v; want SQLSTATE %s", err, sqlerr.SnapshotTooOld)
	}
}

func TestTableDroppedWhileStoppedKeepsLastChanges(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE TABLE orders (id int PRIMARY KEY, v text); INSERT INTO orders VALUES (1, 'old')")
	dir := t.TempDir()
	a := run(t, pg, dir)
	a.catchUp()
	orders := a.oid("orders")
	a.stop()
	pg.Exec(t, "postgres", "INSERT INTO orders VALUES (2, 'late'); UPDATE orders SET v = 'new' WHERE id = 1")
	at := a.lsn()
	pg.Exec(t, "postgres", "DROP TABLE orders")
	a = run(t, pg, dir)
	a.catchUp()
	pacetest.Eventually(t, "the table is dropped", func() bool {
		st, err := a.store.State(t.Context())
		return err == nil && st.Tables[orders].Dropped
	})
	if rows, err := a.shadowed(orders, at); err != nil || differ(rows, []string{"1|new", "2|late"}) != "" {
		t.Errorf("as of before the drop: %q, %v; want 1|new and 2|late", rows, err)
	}
}

package ingest

import (
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/sqlerr"
)

func TestReadsOfTwoSnapshotsWaitForStream(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE TABLE early (id int PRIMARY KEY); INSERT INTO early VALUES (1)")
	a := run(t, pg, t.TempDir())
	from := a.catchUp()
	pg.Exec(t, "postgres", "CREATE TABLE late (id int PRIMARY KEY); INSERT INTO late VALUES (1)")
	a.awaitEqual("late")
	both := []uint32{a.oid("early"), a.oid("late")}
	if again, err := a.in.WaitConsistent(t.Context(), both, from); !again || err != nil {
		t.Errorf("beside a stream that goes on: again is %v, error %v", again, err)
	}
	stuck := &Ingest{o: a.in.o, progress: &progress{}, copyWait: 100 * time.Millisecond}
	if again, err := stuck.WaitConsistent(t.Context(), both[1:], from); again || err != nil {
		t.Errorf("one table alone: again is %v, error %v; want false", again, err)
	}
	if _, err := stuck.WaitConsistent(t.Context(), both, from); sqlerr.Code(err) != sqlerr.ObjectNotInState || !strings.Contains(err.Error(), "public.late") {
		t.Errorf("beside a stream that stands still: %v; want SQLSTATE 55000 that names public.late", err)
	}
}

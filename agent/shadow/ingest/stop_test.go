package ingest

import (
	"context"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/cluster/pace/pacetest"
)

// stopPrimary stops a primary as an administrator does, and says how long that took.
func stopPrimary(t *testing.T, pg *pgtest.Server) time.Duration {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	began := time.Now()
	if err := pg.Stop(ctx, true); err != nil {
		t.Fatal(err)
	}
	return time.Since(began)
}

func TestStoppingPrimaryDoesNotWaitForNextSeal(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "logical_decoding_work_mem=64kB")
	pg.Exec(t, "postgres", accSchema)
	alone := stopPrimary(t, pg)
	if err := pg.Start(t.Context()); err != nil {
		t.Fatal(err)
	}

	a := launchAs(t, pg, pg.DSN("postgres", "postgres"), shadow.Options{Dir: t.TempDir(), Seal: time.Hour}, Options{})
	a.ready()
	for _, c := range []struct {
		name, sql string
		received  bool // not if the columns of a streamed transaction are asked for, which a primary that stops refuses
	}{
		{"idle", "SELECT", true},
		{"fresh changes", "UPDATE acc SET v = v + 1", true},
		{"a large transaction", "INSERT INTO acc SELECT g, 0 FROM generate_series(1000, 5000) g", false},
	} {
		// a stream asks for a table's columns at its first change, which a primary that stops refuses
		pg.Exec(t, "postgres", "UPDATE acc SET v = v + 1 WHERE id = 1")
		a.catchUp()
		before := a.in.current.Load()
		pacetest.Eventually(t, "the stream has passed the latest catalog, so that no table is copied any more", func() bool {
			return a.in.current.Load() > before+1
		})
		pg.Exec(t, "postgres", c.sql)
		end := a.lsn()
		took := stopPrimary(t, pg)
		t.Logf("%s: the primary stopped in %s, and in %s without capture", c.name, took, alone)
		if at := a.in.Status().Confirmed; c.received && at < end {
			t.Errorf("%s: the primary stopped when %s was confirmed, before its end at %s", c.name, at, end)
		}

		if err := pg.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		a.conn = nil
		a.catchUp()
		a.awaitEqual("acc")
		a.checkNoGaps()
	}
}

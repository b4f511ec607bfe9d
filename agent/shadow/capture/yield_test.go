package capture

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/postgres/yield"
	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace/pacetest"
)

func TestReadsYieldToSchemaChanges(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "deadlock_timeout=1min")
	pg.Exec(t, "postgres", "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY)")
	s := source(t, pg.DSN("postgres", "postgres"))
	app := pg.Conn(t, "postgres")
	run(t, app, "SET lock_timeout = '20s'")
	cat, err := s.Catalog(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	var reading [2]*TableReader
	for i := range reading {
		if reading[i], err = s.Open(t.Context(), cat.Tables[i].Relation.OID, nil, FirstWait); err != nil {
			t.Fatal(err)
		}
		defer reading[i].Close()
	}

	run(t, app, "ALTER TABLE a ADD v int")
	rows := Rows{Binary: []bool{true}, Each: func([]change.Value) error { return nil }}
	if err := reading[0].Read(t.Context(), reading[0].Whole, rows); !errors.Is(err, yield.ErrWaitedFor) {
		t.Errorf("a table is read on that was changed: %v; want %v", err, yield.ErrWaitedFor)
	}
	if err := reading[1].Read(t.Context(), reading[1].Whole, rows); err != nil {
		t.Errorf("the other table: %v", err)
	}

	err = s.InSnapshot(t.Context(), []uint32{cat.Tables[1].Relation.OID}, time.Minute, func(ctx context.Context, l *TableSnapshot) error {
		run(t, app, "ALTER TABLE b ADD v int")
		return l.Rows(ctx, "SELECT 1", func([][]byte) error { return nil })
	})
	if !errors.Is(err, yield.ErrWaitedFor) {
		t.Errorf("the look outlasted a schema change: %v; want %v", err, yield.ErrWaitedFor)
	}
}

func TestPublishYieldsToConcurrentIndexBuild(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE TABLE a (id int PRIMARY KEY)")
	s := source(t, pg.DSN("postgres", "postgres"))
	cat, err := s.Catalog(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	writer, app := pg.Conn(t, "postgres"), pg.Conn(t, "postgres")
	run(t, writer, "BEGIN; INSERT INTO a VALUES (1)")
	waits := func(query string) {
		t.Helper()
		pacetest.Eventually(t, query+" waits", func() bool {
			const sql = "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query ~ $1"
			return len(pg.Query(t, "postgres", sql, query)) > 0
		})
	}

	created, published := make(chan error, 1), make(chan error, 1)
	go func() {
		_, err := app.Exec(context.Background(), "CREATE INDEX CONCURRENTLY i ON a (id)")
		created <- err
	}()
	waits("^CREATE INDEX")
	go func() {
		_, err := s.Publish(context.Background(), pointers(cat.Tables))
		published <- err
	}()

	waits("LOCK TABLE ONLY")
	run(t, writer, "COMMIT")
	if err := <-created; err != nil {
		t.Error(err)
	}
	if err := <-published; err != nil {
		t.Error(err)
	}
}

// Its copy would miss all later changes.
func TestInterruptedPublishRefusesTable(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE TABLE locked (id int PRIMARY KEY); CREATE TABLE migrated (id int PRIMARY KEY)")
	s := source(t, pg.DSN("postgres", "postgres"))
	cat, err := s.Catalog(t.Context())
	if err == nil {
		_, err = s.Publish(t.Context(), pointers(cat.Tables[1:]))
	}
	if err != nil {
		t.Fatal(err)
	}

	pg.Exec(t, "postgres", `CREATE SEQUENCE step; CREATE FUNCTION meanwhile() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
			CASE nextval('public.step')
			WHEN 1 THEN RAISE lock_not_available;
			WHEN 2 THEN ALTER PUBLICATION foreshadow DROP TABLE public.migrated; -- which is step 3
			WHEN 4 THEN PERFORM pg_sleep(600);
			ELSE END CASE;
		END $$;
		CREATE EVENT TRIGGER meanwhile ON ddl_command_end WHEN TAG IN ('ALTER PUBLICATION') EXECUTE FUNCTION meanwhile()`)
	app := pg.Conn(t, "postgres")
	var waiting sync.WaitGroup
	defer waiting.Wait()

	waiting.Go(func() {
		if _, err := app.Exec(t.Context(), `DO $$ BEGIN
			WHILE (SELECT last_value FROM step) < 4 LOOP PERFORM pg_sleep(0.01); END LOOP;
			LOCK TABLE migrated; END $$`); err != nil {
			t.Error(err)
		}
	})

	p, err := s.Publish(t.Context(), pointers(cat.Tables))
	if oid := cat.Tables[1].Relation.OID; err != nil || p.Members[oid].Key != "" || p.Refused[oid] == "" || !s.publishAgain.Load() {
		t.Errorf("Publish() = %+v, %v, retry = %t; want the table refused and a retry", p, err, s.publishAgain.Load())
	}
}

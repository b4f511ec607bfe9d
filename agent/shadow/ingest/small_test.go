package ingest

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
)

func TestSmallTablesCopiedTogetherSurviveKill(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	const n = 200
	pg.Exec(t, "postgres", fmt.Sprintf(`DO $$ BEGIN FOR i IN 1..%d LOOP
		EXECUTE format('CREATE TABLE t%%s (id int PRIMARY KEY, v numeric(10,2), body text, at timestamptz)', i);
		EXECUTE format('INSERT INTO t%%s SELECT g, g / 3.0, NULLIF(g, 3), now() FROM generate_series(1, %%s) g', i, i %% 7); END LOOP; END $$`, n))
	pg.Exec(t, "postgres", `INSERT INTO t3 VALUES (-1, 'NaN', NULL, 'infinity'); INSERT INTO t4 VALUES (-1, 0, repeat('large ', 1000), now());
		INSERT INTO t5 SELECT -g, g, md5(g::text) FROM generate_series(1, 5000) g; ALTER TABLE t6 DROP CONSTRAINT t6_pkey; ALTER TABLE t8 REPLICA IDENTITY FULL`)
	ctx, cancel := context.WithCancel(t.Context())
	var load sync.WaitGroup
	load.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			pg.Exec(t, "postgres", fmt.Sprintf("UPDATE t%d SET v = v + 1; INSERT INTO t%[1]d VALUES (%d, 0)", 7+i%(n-6), 1000+i))
			<-time.After(20 * time.Millisecond)
		}
	})

	dir := t.TempDir()
	if !killAfter(t, agentProcess(t, pg, dir), "copied small tables", 2) {
		t.Error("the copy was at its end before the agent was killed")
	}
	a := launchAs(t, pg, pg.DSN("postgres", "postgres"), shadow.Options{Dir: dir}, Options{})
	a.ready()
	cancel()
	load.Wait()
	a.catchUp()
	for i := range n {
		a.awaitEqual(fmt.Sprintf("t%d", i+1))
	}

	if o := a.operation("public.t6"); o.Phase != PhaseDone || o.Done != 6 {
		t.Errorf("operation = %+v, want it done with 6 rows", o)
	}
	if alone, err := filepath.Glob(filepath.Join(dir, "segments", "copy-*")); err != nil || len(alone) > 10 {
		t.Errorf("%d tables were copied by themselves: %s; want at most 10", len(alone), strings.Join(alone, ", "))
	}
}

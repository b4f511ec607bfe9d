package ingest

import (
	"sync"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/cluster/pace/pacetest"
)

func TestLabelsChangedBeforeFirstPollAreUpdated(t *testing.T) {
	t.Parallel()
	pg, dir := pgtest.Start(t), t.TempDir()
	pg.Exec(t, "postgres", `CREATE TYPE mood AS ENUM ('a', 'b'); CREATE TYPE pair AS (x int, y int); CREATE TABLE named ();
		CREATE TABLE moods (id int PRIMARY KEY, v mood); INSERT INTO moods VALUES (1, 'a');
		CREATE TABLE pairs (id int PRIMARY KEY, v pair); INSERT INTO pairs VALUES (1, '(1,2)');
		CREATE TABLE names (id int PRIMARY KEY, v regclass); INSERT INTO names VALUES (1, 'pg_class'), (2, 'named')`)
	looks := make(chan struct{})
	a := launchAs(t, pg, pg.DSN("postgres", "postgres"), shadow.Options{Dir: dir}, Options{Changed: func() { <-looks }})
	a.ready()
	streams := func() bool { return slot(t, pg, "active") == "true" }
	pacetest.Eventually(t, "the stream begins", streams)
	var stopping sync.WaitGroup
	stopping.Go(a.stop)
	pacetest.Eventually(t, "the stream ends", func() bool { return !streams() })
	close(looks)
	stopping.Wait()

	pg.Exec(t, "postgres", "ALTER TYPE mood RENAME VALUE 'a' TO 'old'; ALTER TYPE mood ADD VALUE 'a'; "+
		"ALTER TYPE pair ADD ATTRIBUTE z int; ALTER TABLE named RENAME TO renamed")
	a = run(t, pg, dir)
	for _, table := range []string{"moods", "pairs", "names"} {
		a.awaitEqual(table)
	}
}

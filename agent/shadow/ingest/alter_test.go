package ingest

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
)

const alteredTable = `CREATE TYPE state AS ENUM ('new', 'old');
	CREATE TABLE t (gone int, id numeric(6) PRIMARY KEY, n int, v varchar(5), w varchar(5), p numeric(3,3), at timestamp(3));
	INSERT INTO t SELECT g, g, 0, 'v' || g, 'w', g / 100.0, (ARRAY['2026-06-01 12:00:00.5', 'infinity', '0044-03-15 BC'])[g % 3 + 1]::timestamp
	FROM generate_series(1, 60) g`

// deployment alters t, and changes one row after each step, so that the stream shows every definition.
func deployment(id int, steps ...string) (sql string) {
	for _, step := range steps {
		sql += fmt.Sprintf("ALTER TABLE t %s; UPDATE t SET n = n + 1 WHERE id = %d; ", step, id)
	}
	return "SET timezone = 'UTC'; " + sql
}

func TestChangesWithoutRewriteLeaveNoGap(t *testing.T) {
	t.Parallel()
	pg, dir := pgtest.Start(t), t.TempDir()
	pg.Exec(t, "postgres", alteredTable)
	a := run(t, pg, dir)
	a.ready()

	past := map[history.LSN][]string{}
	check := func() {
		t.Helper()
		at := a.catchUp()
		a.awaitEqual("t")
		a.checkNothingWasCopiedAgain()
		past[at] = a.primary("t")
		pg.Exec(t, "postgres", "UPDATE t SET n = n + 1 WHERE id = 59") // proves that the columns were still the same
	}
	for i, steps := range [][]string{
		{"ADD a text"}, {"ADD b interval DEFAULT '-1 mon 2 days 00:00:00.000001'"}, {"ALTER v TYPE varchar(50)"},
		{"ALTER w TYPE text"}, {"ALTER p TYPE numeric(20,3)"}, {"ALTER p TYPE numeric"}, {"ALTER at TYPE timestamp"},
		{"ALTER at TYPE timestamptz"}, {"ALTER id TYPE numeric(30)"}, {"RENAME v TO renamed"}, {"DROP gone"},
		{"ADD c int", "ALTER c SET DEFAULT 7"}, {"ADD d bytea DEFAULT '\\x00ff'", "ADD e float8 DEFAULT '-0'"},
		{"ADD f timestamptz DEFAULT '0044-03-15 BC'"}, {"ADD g date DEFAULT 'infinity'"}, {"ADD h numeric(2,2) DEFAULT 0.5"},
		{"ALTER h TYPE numeric"}, {"ADD i uuid DEFAULT md5('')::uuid"}, {"ADD j time DEFAULT '24:00'"}, {"ADD k pg_lsn DEFAULT '1/A'"},
	} {
		pg.Exec(t, "postgres", deployment(i+1, steps...))
		check()
	}

	// The catalog is then ahead of every definition but the last.
	for i, steps := range [][]string{
		{"ADD l int DEFAULT 1", "ALTER renamed TYPE varchar(60)", "ADD m text", "ALTER renamed TYPE varchar(70)"},
		{"DROP a, DROP b"},
	} {
		a.stop()
		pg.Exec(t, "postgres", "DELETE FROM t WHERE id % 20 = "+fmt.Sprint(i)+"; "+deployment(30, steps...))
		a = run(t, pg, dir)
		check()
	}

	for at, want := range past {
		if got, err := a.then(a.oid("t"), at); err != nil || !slices.Equal(got, want) {
			t.Errorf("as of %s: error %v, difference %s", at, err, differ(got, want))
		}
	}

	pg.Exec(t, "postgres", deployment(31, "ADD s state DEFAULT 'new'"))
	check()
	pg.Exec(t, "postgres", "ALTER TYPE state RENAME VALUE 'new' TO 'fresh'")
	check()
	a.stop()
	rebuild(t, dir)
}

func TestWideningWithUsingIsCopiedAgain(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", alteredTable)
	a := run(t, pg, t.TempDir())
	a.ready()
	for _, sql := range []string{
		deployment(1, "ALTER v TYPE varchar(50) USING upper(v)"),
		deployment(2, "ALTER p TYPE numeric(4,1)"),
		"SET timezone = 'Asia/Tokyo'; ALTER TABLE t ALTER at TYPE timestamptz",
	} {
		pg.Exec(t, "postgres", sql)
		a.catchUp()
		a.awaitEqual("t")
	}
}

// A commit that waits for a synchronous standby is streamed while the catalog still shows the table's old file.
func TestRewriteInInvisibleCommitIsCopiedAgain(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "synchronous_standby_names=absent", "synchronous_commit=local")
	pg.Exec(t, "postgres", alteredTable)
	a := run(t, pg, t.TempDir())
	a.ready()
	a.catchUp()

	var migration sync.WaitGroup
	migration.Go(func() {
		pg.Exec(t, "postgres", "SET synchronous_commit = on; "+deployment(1, "ALTER p TYPE numeric(9,3) USING p * 100"))
	})
	var at history.LSN
	pacetest.Eventually(t, "the waiting commit is stored", func() bool {
		lsn, _ := strconv.ParseUint(a.text(`SELECT coalesce(max(lsn), 0)::text FROM log WHERE contains(after, '"v1"')`), 10, 64)
		at = history.LSN(lsn)
		return at != 0 && len(a.query("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")) > 0
	})
	migration.Wait()

	a.catchUp()
	a.awaitEqual("t")
	if got, err := a.then(a.oid("t"), at); err == nil && !slices.Equal(got, a.primary("t")) {
		t.Errorf("as of the rewrite: %s; want the new values or an error", differ(got, a.primary("t")))
	}

	pg.Exec(t, "postgres", "UPDATE t SET n = 7")
	a.catchUp()
	a.awaitEqual("t")
	if got := a.text("SELECT count(*)::text FROM gaps"); got != "1" {
		t.Errorf("gaps after a later change = %s, want 1", got)
	}
}

// checkNothingWasCopiedAgain is like checkNoGaps, and includes the gaps of single tables.
func (a *agent) checkNothingWasCopiedAgain() {
	a.t.Helper()
	if reasons := a.text("SELECT coalesce(string_agg(reason, '; '), '') FROM gaps"); reasons != "" {
		a.t.Fatalf("gaps = %s, want none", reasons)
	}
}

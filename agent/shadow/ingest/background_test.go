package ingest

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/cluster/pace/pacetest"
)

const (
	partCopied   = "copied a part of a table"
	copyExported = "exported the copy of a table"

	rereadSchema = `CREATE TABLE large (id int PRIMARY KEY, v int, pad text, body text);
		ALTER TABLE large ALTER body SET STORAGE EXTERNAL;
		INSERT INTO large SELECT g, g, repeat('x', 400), CASE WHEN g < 20 THEN repeat(md5(g::text), 200) END
		FROM generate_series(1, 2000) g`
	rewriteLarge = "ALTER TABLE large ALTER v TYPE bigint"
	writeLarge   = `UPDATE large SET v = v + 1 WHERE id % 7 = 0; UPDATE large SET id = -id WHERE id % 9 = 0;
		DELETE FROM large WHERE id = (SELECT min(id) FROM large); INSERT INTO large SELECT max(abs(id)) + 1 FROM large`
)

// heldReread returns an agent whose second copy of table large stands still at a log message until release is called.
func heldReread(t *testing.T, dir, message string) (a *agent, release func()) {
	t.Helper()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", rereadSchema)
	run(t, pg, dir).stop()

	g := gate{slog.NewTextHandler(t.Output(), nil), message, &atomic.Bool{}, make(chan struct{})}
	release = sync.OnceFunc(func() { close(g.open) })
	a = launchAs(t, pg, pg.DSN("postgres", "postgres"), shadow.Options{Dir: dir, Seal: frequentSeals},
		Options{Copies: 1, Part: smallParts, Log: slog.New(g)})
	t.Cleanup(release)
	a.catchUp()
	pg.Exec(t, "postgres", rewriteLarge)
	pacetest.Eventually(t, "the copy is held", g.reached.Load)
	return a, release
}

// writeAndConfirm changes table large and another one, and waits until the latter is visible and both are confirmed.
func (a *agent) writeAndConfirm() {
	a.t.Helper()
	a.pg.Exec(a.t, "postgres", writeLarge)
	confirmed := fmt.Sprintf("SELECT FROM pg_replication_slots WHERE confirmed_flush_lsn >= '%s'", a.catchUp())
	a.awaitEqual("beat")
	pacetest.Eventually(a.t, "the slot is confirmed", func() bool { return len(a.query(confirmed)) > 0 })
}

//suite:race
func TestCaptureContinuesWhileTableIsCopiedAgain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ heldAt, ddl string }{
		"writes":             {partCopied, ""},
		"added column":       {partCopied, "ALTER TABLE large ADD more int DEFAULT 1"},
		"rewrite at the end": {copyExported, "ALTER TABLE large ALTER v TYPE bigint USING -v"},
		"unpublished":        {partCopied, "ALTER PUBLICATION foreshadow DROP TABLE large; UPDATE large SET v = 0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			a, release := heldReread(t, dir, c.heldAt)
			const senderSQL = "SELECT active_pid FROM pg_replication_slots"
			sender := a.sorted(senderSQL)
			a.writeAndConfirm()
			during, want := a.catchUp(), a.primary("large")
			a.pg.Exec(t, "postgres", c.ddl)
			a.writeAndConfirm()
			if _, err := a.shadowed(a.oid("large"), 0); err == nil {
				t.Error("the table is readable during its copy")
			}

			release()
			a.awaitEqual("large")
			if got, err := a.shadowed(a.oid("large"), during); c.ddl == "" && !slices.Equal(got, want) {
				t.Errorf("as of a commit during the copy: %v, %s", err, differ(got, want))
			}
			if now := a.sorted(senderSQL); c.ddl == "" && !slices.Equal(now, sender) {
				t.Errorf("WAL sender = %v, want still %v", now, sender)
			}
			a.stop()
			rebuild(t, dir, during)
		})
	}
}

func TestKilledRereadResumesFromChangeLog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a, release := heldReread(t, dir, partCopied)
	a.writeAndConfirm()
	context.AfterFunc(a.in.background.ctx, release)
	a.stop()
	if !interrupt(t, a.pg, dir, 1) {
		t.Fatal("the copy ended before the agent was killed")
	}

	a.pg.Exec(t, "postgres", writeLarge)
	a = run(t, a.pg, dir)
	a.awaitEqual("large")
	if ops := a.in.Operations(); len(ops) != 1 || ops[0].Kept == 0 {
		t.Errorf("operations = %+v, want one resumed copy", ops)
	}
	a.stop()
	rebuild(t, dir)
}

// BenchmarkReread measures the longest delay of another table's commit while a million rows are copied again.
func BenchmarkReread(b *testing.B) {
	pg := pgtest.Start(b)
	pg.Exec(b, "postgres", `CREATE TABLE large AS SELECT g AS id, g AS v, repeat(md5(g::text), 4) AS pad
		FROM generate_series(1, 1000000) g; ALTER TABLE large ADD PRIMARY KEY (id)`)
	a := run(b, pg, b.TempDir())
	a.catchUp()
	for b.Loop() {
		pg.Exec(b, "postgres", rewriteLarge+" USING v + 1; DELETE FROM large WHERE id = (SELECT max(id) FROM large); CHECKPOINT")
		pacetest.Eventually(b, "the rewrite is noticed", func() bool { return len(a.store.Unsynced()) > 0 })
		began, longest := time.Now(), time.Duration(0)
		for len(a.store.Unsynced()) > 0 {
			a.query("UPDATE large SET v = v + 1 WHERE id <= 1000")
			committed := time.Now()
			a.catchUp()
			longest = max(longest, time.Since(committed))
		}
		b.ReportMetric(time.Since(began).Seconds(), "s-copy")
		b.ReportMetric(longest.Seconds(), "s-longest-delay")
	}
}

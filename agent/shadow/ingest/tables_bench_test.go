package ingest

import (
	"fmt"
	"path/filepath"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

// BenchmarkSmallTables measures the initial copy of many small tables, from the agent's start until every row can be
// queried, and the CPU time that agent and server spend on it. FORESHADOW_BENCH_TABLES sets their number, 1,000 when it
// is not set.
func BenchmarkSmallTables(b *testing.B) {
	n := benchNumber("FORESHADOW_BENCH_TABLES", 1000)
	pg := pgtest.Start(b, "max_locks_per_transaction=1024", "autovacuum=off")
	pg.Exec(b, "postgres", fmt.Sprintf(`DO $$ BEGIN FOR i IN 1..%d LOOP
		EXECUTE format('CREATE TABLE t%%s (id bigint PRIMARY KEY, a text, b numeric(10,2), c timestamptz)', i);
		EXECUTE format('INSERT INTO t%%s SELECT g, g, g, now() FROM generate_series(1, 10) g', i);
		IF i %% 500 = 0 THEN COMMIT; END IF; END LOOP; END $$`, n))
	for b.Loop() {
		began := now(b, pg)
		a := launch(b, pg, filepath.Join(b.TempDir(), "shadow"))
		<-a.in.Ready()
		took := began.since(b, pg)
		a.stop()
		each := 1000 / float64(n)
		b.ReportMetric(took.wall*each, "ms/table")
		b.ReportMetric(took.agent*each, "agent-CPU-ms/table")
		b.ReportMetric(took.server*each, "server-CPU-ms/table")
	}
}

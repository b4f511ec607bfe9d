package report

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"strings"
	"testing"
)

const (
	queue = "CREATE TABLE jobs AS SELECT -i AS id FROM generate_series(1, 30000) i;"
	churn = "INSERT INTO jobs SELECT generate_series(1, 60000); DELETE FROM jobs WHERE id > 0; VACUUM jobs;"
)

// savepoints inserts each row in a subtransaction. Rows with equal values lie in different blocks of pg_subtrans.
func savepoints(rows int) string {
	return fmt.Sprintf(`DO 'BEGIN FOR n IN 1..%d LOOP
		BEGIN INSERT INTO t VALUES (n %% 2048); EXCEPTION WHEN unique_violation THEN END; END LOOP; END';`, rows)
}

func vacuumOutages() []outage {
	const lookups = "SET enable_sort = off; SELECT i FROM t ORDER BY i OFFSET 1e6"
	const wide = "CREATE TABLE t AS SELECT i, lpad(i::text, 400) AS s FROM generate_series(1, 80000) i;"
	const thin = "DELETE FROM t WHERE i % 7 > 0; VACUUM ANALYZE t"
	keepsDeadRows := holds("SELECT pg_relation_size('jobs') > 2e6")

	return []outage{{
		name: "forgotten snapshot", cheap: true,
		healthy: func(t *testing.T, d *database) {
			d.psql(t, queue)
			d.startClient(t, "pg_dump")
			d.await(t, "SELECT count(*) = 1 FROM pg_stat_activity WHERE query ^@ 'COPY'")
			d.psql(t, churn)
		},
		broken: func(t *testing.T, d *database) {
			d.psql(t, "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name = 'pg_dump'")
			d.session(t, "BEGIN ISOLATION LEVEL REPEATABLE READ; SET application_name = notebook; SELECT 1")
			d.psql(t, churn)
		},
		want: "warning old_snapshot .*public.jobs.*notebook", fails: keepsDeadRows,
	}, {
		name: "prepared transaction", settings: []string{"max_prepared_transactions=1"},
		healthy: run(queue + churn), broken: run("BEGIN; PREPARE TRANSACTION 'payment';" + churn),
		want: "warning old_snapshot payment", fails: keepsDeadRows,
		repair: func(t *testing.T, d *database) {
			fix := fixOf(t, d.read(t), "payment")
			d.stops(t, "SET application_name = psql;"+fix, "a pooler would")
			d.stops(t, strings.Replace(fix, "ROLLBACK PREPARED", "SELECT", 1), "snapshot is still held")
		},
	}, {
		name:    "index bloat",
		healthy: run(wide + "CREATE INDEX sparse ON t (lower(s)); ANALYZE t"),
		broken:  run(thin), want: "warning index_bloat public.sparse",
	}, {
		name: "bloat of an index with few values", // a numeric column is never deduplicated
		healthy: run(`CREATE TABLE t AS SELECT repeat('x', 50) AS state, repeat('1', 80)::numeric FROM generate_series(1, 600000);
			CREATE INDEX ON t (repeat); CREATE INDEX states ON t (state) WITH (deduplicate_items = off); ANALYZE t`),
		broken: run("ALTER INDEX states RESET (deduplicate_items)"), want: "warning index_bloat public.states",
	}, {
		name: "table bloat", healthy: run(wide + "UPDATE t SET i = i; VACUUM ANALYZE t"), // a nightly batch
		broken: run(thin), want: "table_bloat public.t",
	}, {
		name:    "table bloat beside large values",
		healthy: run(wide + "ALTER TABLE t ADD body text, ALTER body SET STORAGE external"),
		broken:  run("UPDATE t SET body = repeat('x', 40 << 20) WHERE i = 7;" + thin), want: "table_bloat public.t",
		repair: func(t *testing.T, d *database) {
			if fix := fixOf(t, d.read(t), "public.t"); !strings.Contains(fix, "pg_repack") {
				t.Errorf("fix = %s, want an online rewrite", fix)
			}
			d.psql(t, "VACUUM FULL t")
		},
	}, {
		name: "subtransactions",
		// The rate is an average since the last reset, and the server's template can be days old.
		healthy: run("SELECT pg_stat_reset_slru(NULL); CREATE TABLE t (i int); CREATE INDEX ON t (i);" +
			savepoints(150_000) + lookups),
		broken: func(t *testing.T, d *database) {
			d.session(t, "BEGIN;"+savepoints(65))
			d.psql(t, savepoints(150_000)+lookups)
		},
		want: "warning subtransactions server", repair: run("SELECT pg_stat_reset_slru(NULL)"),
	}, {
		name: "TOAST bloat",
		healthy: run(`CREATE TABLE t (i int, body text); ALTER TABLE t ALTER body SET STORAGE external;
			INSERT INTO t SELECT generate_series(1, 42), repeat('x', 1 << 20); VACUUM t;` +
			strings.Repeat(`INSERT INTO t VALUES (0, repeat('x', 20 << 20)); DELETE FROM t WHERE i = 0;
				VACUUM (TRUNCATE off) t;`, 5)), // each round lowers vacuum's estimate of the chunks
		broken: run(thin), want: "toast_bloat public.t", repair: run("VACUUM FULL t"),
	}, {
		name: "anti-wraparound vacuum",
		healthy: func(t *testing.T, d *database) {
			d.LargeTable = 100 << 10
			d.psql(t, queue+`ALTER TABLE jobs SET (autovacuum_freeze_max_age = 100000, autovacuum_vacuum_cost_limit = 1,
				autovacuum_vacuum_cost_delay = 100, autovacuum_enabled = off);`+burn(50_000))
		},
		broken: run(burn(40_000)), want: "warning freeze_vacuum public.jobs", fails: migrationMeetsVacuum,
	}, {
		name: "throttled autovacuum delays freezing", settings: []string{"autovacuum_freeze_max_age=100000", "autovacuum_naptime=1"},
		healthy: run(`CREATE TABLE t WITH (autovacuum_vacuum_cost_limit = 1, autovacuum_vacuum_cost_delay = 100, fillfactor = 10,
			autovacuum_enabled = off) AS SELECT generate_series(1, 20000)`),
		broken: func(t *testing.T, d *database) {
			d.psql(t, burn(130_000))
			d.await(t, "SELECT count(*) = 1 FROM pg_stat_progress_vacuum WHERE relid = 't'::regclass")
		},
		want:  "transaction_ids server .* running in process",
		fails: holds("SELECT age(relfrozenxid) > 100000 FROM pg_class WHERE relname = 't'"),
	}, {
		name: "multixact members", settings: []string{"autovacuum_vacuum_cost_delay=100", "autovacuum_vacuum_cost_limit=1"},
		healthy: func(t *testing.T, d *database) { d.plantMultixacts(t, 2) },
		broken:  func(t *testing.T, d *database) { d.plantMultixacts(t, 1900) },
		want:    "critical multixact_members server About 88%",
		repair: run(`ALTER SYSTEM SET autovacuum_vacuum_cost_delay = 0;
			ALTER SYSTEM SET autovacuum_naptime = 1; SELECT pg_reload_conf();
			SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'autovacuum worker'`),
	}}
}

// migrationMeetsVacuum reports whether a vacuum starts that a schema change cannot cancel.
func migrationMeetsVacuum(t *testing.T, d *database) bool {
	d.psql(t, burn(15_000)+"ALTER SYSTEM SET autovacuum_naptime = 1; SELECT pg_reload_conf()")
	d.await(t, `SELECT age(relfrozenxid) < 100000 OR oid IN (SELECT relid FROM pg_stat_progress_vacuum)
		FROM pg_class WHERE relname = 'jobs'`)
	_, err := d.Conn(t, d.name).Exec(t.Context(), "SET lock_timeout = '3s'; ALTER TABLE jobs ADD note text")
	return err != nil
}

// plantMultixacts restarts the server with two million multixacts of a size, mostly in hard links.
func (d *database) plantMultixacts(t *testing.T, size uint32) {
	const count, segmentBytes, offsetsPerSegment, membersPerSegment = 2_000_000, 32 * 8192, 65536, 32 * 409 * 4
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path := func(dir string, segment uint32) string {
		return fmt.Sprintf("%s/pg_multixact/%s/%04X", d.Dir(), dir, segment)
	}
	write := func(name string, data []byte) {
		must(os.WriteFile(name, data, 0o600))
		must(os.Chmod(name, 0o666)) // the server may run as another user
	}
	must(d.Stop(t.Context(), true))

	for segment := range uint32(count/offsetsPerSegment + 1) {
		var offsets []byte
		for i := range uint32(offsetsPerSegment) {
			offsets = binary.NativeEndian.AppendUint32(offsets, (segment*offsetsPerSegment+i)*size)
		}
		write(path("offsets", segment), offsets)
	}
	last := count * size / membersPerSegment
	for segment := range last + 1 {
		must(os.RemoveAll(path("members", segment)))
		if segment%1000 == 0 || segment == last {
			write(path("members", segment), bytes.Repeat([]byte{1}, segmentBytes))
		} else {
			must(os.Link(path("members", segment-1), path("members", segment)))
		}
	}

	must(d.Command(t.Context(), "pg_resetwal", "-m", fmt.Sprint(count, ",1"), "-O", fmt.Sprint(count*size), d.Dir()).Run())
	must(d.Start(t.Context()))
}

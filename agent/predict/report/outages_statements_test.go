package report

import (
	"fmt"
	"strings"
	"testing"
)

// calls returns a script that runs a statement many times, with fresh counters.
func calls(times int, sql string) string {
	return fmt.Sprintf("SELECT pg_stat_statements_reset(); SELECT $$%s$$ FROM generate_series(1, %d) \\gexec\n", sql, times)
}

const visits = `CREATE EXTENSION pg_stat_statements;
			CREATE TABLE visits AS SELECT i AS id, i % 5000 AS page, md5(i::text),
				now() - (100000 - i) * interval '1 minute' AS created_at FROM generate_series(1, 100000) i;
			ALTER TABLE visits ADD PRIMARY KEY (id); VACUUM ANALYZE visits;`

// nightly runs a report as the role app, and then sets that role's timeout to a multiple of the slowest call.
func nightly(spare float64) string {
	return "SELECT pg_stat_statements_reset(); GRANT SELECT ON visits TO app; SET ROLE app;" +
		strings.Repeat("SELECT sum(page), pg_sleep(0.1) FROM visits;", 3) + fmt.Sprintf(`RESET ROLE;
		SELECT ceil(%g * max(max_exec_time)) || 'ms' AS timeout FROM pg_stat_statements WHERE calls = 3 \gset
		ALTER ROLE app SET statement_timeout = :'timeout'`, spare)
}

// dailyPages returns a step that reads a number of rows 30 times on each day.
func dailyPages(rows ...int) step {
	return func(t *testing.T, d *database) {
		for _, n := range rows {
			d.passDays(t, 1)
			d.psql(t, strings.Repeat(fmt.Sprintf("SELECT id FROM visits ORDER BY md5 LIMIT %d;", n), 30))
		}
	}
}

// readsManyBlocks returns a test of whether one call of a statement on visits reads about half of that table.
func readsManyBlocks(sql string) func(*testing.T, *database) bool {
	return func(t *testing.T, d *database) bool {
		d.psql(t, calls(1, sql))
		return d.isTrue(t, "SELECT max(shared_blks_hit + shared_blks_read) > 500 FROM pg_stat_statements")
	}
}

func statementOutages() []outage {
	settings := []string{"shared_preload_libraries=pg_stat_statements"}
	const poll = "SELECT id FROM visits WHERE id > 0 AND page >= 0 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
	const join = "SELECT md5 FROM visits JOIN pages ON visits.page = pages.page"
	return []outage{{
		name: "busy statement scans a growing table", settings: settings,
		healthy: run(visits +
			calls(100, "SELECT * FROM visits ORDER BY id DESC LIMIT 20") + "SELECT sum(page) FROM visits -- a nightly report"),
		broken: run(calls(100, "SELECT count(*) FROM visits WHERE page = 7")),
		want:   "warning growing_statement public.visits:.* doubles (around|on) 2",
		fails: func(t *testing.T, d *database) bool {
			d.psql(t, "INSERT INTO visits SELECT -id, page, md5, now() FROM visits;"+calls(1, "SELECT FROM visits WHERE page = 7"))
			return d.isTrue(t, "SELECT max(shared_blks_hit + shared_blks_read) > 2000 FROM pg_stat_statements")
		},
	}, {
		name: "search by an expression", cheap: true,
		healthy: run(visits + "CREATE INDEX ON visits (md5);" + calls(20, "SELECT * FROM visits WHERE md5 = 'x'")),
		broken:  run(calls(20, "SELECT * FROM visits WHERE lower(md5) = lower('x')")),
		want:    `growing_statement public.visits:.* missing index on \(lower\(md5\)\)`,
		fails:   readsManyBlocks("SELECT * FROM visits WHERE lower(md5) = lower('x')"),
	}, {
		name: "two statements lack one index", cheap: true, healthy: run(visits),
		broken: func(t *testing.T, d *database) {
			d.psql(t, calls(20, "SELECT id FROM visits WHERE page IN (1); SELECT id FROM visits WHERE page IN (1, 2)"))
			if got := kinds(d.read(t)); len(got) != 1 {
				t.Errorf("findings = %q, want one", got)
			}
		},
		want: "growing_statement public.visits:.* needs the same index",
	}, {
		name: "poll passes stuck rows", healthy: run(visits + calls(100, poll)),
		broken: run("UPDATE visits SET page = -1 WHERE id < 60000; VACUUM visits;" + calls(100, poll)),
		want:   "warning growing_statement public.visits:.* stuck", fails: readsManyBlocks(poll),
		repair: run("DELETE FROM visits WHERE page < 0; VACUUM visits;" + calls(100, poll)),
	}, {
		name: "join with wrong statistics",
		healthy: run(visits + "CREATE INDEX ON visits (page); CREATE TABLE pages AS SELECT generate_series(1, 4999, 600) page;" +
			"ANALYZE;" + calls(100, join)),
		broken: run("UPDATE visits SET page = 0 WHERE id <= 5000;" + // no estimate exceeds the most common value
			"ALTER TABLE visits ALTER page SET (n_distinct = 25); ANALYZE;" + calls(100, join)),
		want: "warning growing_statement public.visits:.* wrong statistics", again: "the sample is already large",
		fails:  readsManyBlocks(join),
		repair: run("ALTER TABLE visits ALTER page RESET (n_distinct); ANALYZE;" + calls(100, join)),
	}, {
		name: "result grows from day to day",
		healthy: func(t *testing.T, d *database) {
			d.psql(t, visits+"CREATE INDEX ON visits (md5); SELECT pg_stat_statements_reset()")
			dailyPages(400, 400, 400)(t, d)
		},
		broken: dailyPages(1500),
		want:   "growing_statement public.visits:.* rows 1,500. On .* rows 400", repair: dailyPages(400),
	}, {
		name: "slow statement reads little", healthy: run(visits + calls(20, "SELECT pg_sleep(1)")),
		broken: run(calls(20, "SELECT pg_sleep(1) FROM visits WHERE id = 1")),
		want:   "warning growing_statement public.visits:.* slow function", repair: run(calls(20, poll)),
	}, {
		name: "nightly job approaches its timeout", healthy: run(visits + nightly(8)), broken: run(nightly(1.03)),
		want: "critical statement_timeout public.visits:.* reaches it", repair: run(nightly(30)),
		fails: raises("57014", "app", "SELECT pg_sleep(1.1 * max(max_exec_time) / 1000) FROM pg_stat_statements WHERE calls = 3"),
	}, {
		name: "statement locks every partition", settings: settings,
		healthy: run(`CREATE EXTENSION pg_stat_statements;
			CREATE TABLE log (id int, day date, PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
			SELECT format('CREATE TABLE log_%s PARTITION OF log FOR VALUES FROM (%L) TO (%L)',
				i, current_date + i - 30, current_date + i - 29) FROM generate_series(1, 110) i \gexec
			INSERT INTO log SELECT i, current_date - i % 30 FROM generate_series(1, 3000) i; ANALYZE log;` +
			calls(500, "SELECT * FROM log WHERE id = 1 AND day = current_date")),
		broken: run(calls(500, "SELECT * FROM log WHERE id = 1")),
		want:   "partition_locks public.log:.* 222 locks per call.* doubles around 2",
		repair: run(calls(500, "SELECT * FROM log WHERE id = 1 AND day > current_date - 2")),
	}}
}

package report

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

// leak opens sessions at a pace and leaves them idle. It reports whether one was refused.
func (d *database) leak(t *testing.T, sessions int, interval time.Duration) bool {
	return steadily(t, sessions, interval, func() error {
		conn, err := pgx.Connect(t.Context(), d.Server.DSN("app", d.name))
		if err == nil {
			t.Cleanup(func() { _ = conn.Close(context.Background()) })
		}
		return err
	})
}

func otherOutages() []outage {
	const leakInterval = 200 * time.Millisecond
	return []outage{{
		name: "connection leak", settings: []string{"max_connections=120"},
		healthy: run("ALTER ROLE app CONNECTION LIMIT 100"),
		broken:  func(t *testing.T, d *database) { d.leak(t, 90, leakInterval) },
		want:    "critical connections role app .* 90 of its 100", dated: true,
		fails: func(t *testing.T, d *database) bool { return d.leak(t, 15, leakInterval) },
	}, {
		name: "pools exceed the server", cheap: true, settings: []string{"max_connections=40"},
		healthy: func(t *testing.T, d *database) { d.leak(t, 25, time.Millisecond) },
		broken:  func(t *testing.T, d *database) { d.leak(t, 8, time.Millisecond) },
		want:    "connections server .* Role app holds 33",
		fails:   func(t *testing.T, d *database) bool { return d.leak(t, 8, time.Millisecond) },
	}, {
		name: "transactions leak", healthy: run("ALTER DATABASE postgres CONNECTION LIMIT 20"),
		broken: func(t *testing.T, d *database) {
			leader := d.Conn(t, d.name)
			if _, err := leader.Exec(t.Context(), "SELECT pg_advisory_lock(1)"); err != nil {
				t.Fatal(err)
			}
			for range 17 {
				d.session(t, "BEGIN")
			}
			t.Cleanup(func() {
				if _, err := leader.Exec(context.Background(), "SELECT"); err != nil {
					t.Errorf("the fix ended the holder of an advisory lock: %v", err)
				}
			})
		},
		want: "connections database postgres",
	}, {
		name: "collation version", cheap: true,
		healthy: func(t *testing.T, d *database) {
			if !d.HasICU(t) {
				t.Skip("SKIPPED: the server lacks ICU")
			}
			d.psql(t, `CREATE COLLATION unused (provider = icu, locale = 'de', version = '1');
				CREATE COLLATION words (provider = icu, locale = 'en'); CREATE TABLE t (s text COLLATE words PRIMARY KEY)`)
		},
		broken: run("UPDATE pg_collation SET collversion = '1' WHERE collname = 'words'"),
		want:   "warning collation_version words .*t_pkey",
	}, {
		name: "no statistics", cheap: true,
		healthy: run("CREATE TABLE t WITH (fillfactor = 10) AS SELECT generate_series(1, 25000)"), // autovacuum is due
		broken:  run("SELECT pg_stat_reset()"), want: "warning statistics public.t",
	}, {
		name: "outgrown statistics",
		healthy: run(`CREATE TABLE t WITH (fillfactor = 10) AS SELECT 1; ANALYZE t;
			INSERT INTO t SELECT generate_series(1, 25000)`),
		broken: run("SELECT pg_stat_reset()"), want: "warning statistics public.t .*outdated",
	}, {
		name: "log files", settings: []string{"logging_collector=on", "log_directory=log"},
		healthy: func(t *testing.T, d *database) {
			d.DiskSize = 10 << 30
			d.psql(t, "COPY (SELECT) TO PROGRAM 'cat; truncate -s 500M log/old'")
		},
		broken: run("COPY (SELECT) TO PROGRAM 'cat; truncate -s 9G log/old'"), want: "warning log_files server",
		repair: run("COPY (SELECT) TO PROGRAM 'cat; rm log/old'"),
	}, {
		name: "foreign key without index",
		healthy: run(`CREATE TABLE users (id int PRIMARY KEY); INSERT INTO users SELECT generate_series(0, 300);
			CREATE TABLE posts (author int REFERENCES users, n int) PARTITION BY LIST (n);
			CREATE TABLE rest PARTITION OF posts DEFAULT; INSERT INTO posts (n) SELECT generate_series(1, 100000);
			CREATE INDEX ON posts (author) WHERE n = 0; CREATE INDEX usable ON posts (author) WHERE author IS NOT NULL;
			ANALYZE posts; DELETE FROM users WHERE id > 150`),
		broken: run("DROP INDEX usable; DELETE FROM users WHERE id > 0"), want: "warning foreign_key_index public.posts.author",
		fails: func(t *testing.T, d *database) bool {
			d.psql(t, "SELECT pg_stat_reset(); DELETE FROM users")
			return d.isTrue(t, "SELECT seq_tup_read > 0 FROM pg_stat_user_tables WHERE relname = 'rest'")
		},
	}, {
		name: "risky setting", healthy: run("ALTER SYSTEM SET synchronous_commit = off; SELECT pg_reload_conf()"),
		broken: run("ALTER SYSTEM SET zero_damaged_pages = on; SELECT pg_reload_conf()"),
		want:   "warning setting zero_damaged_pages",
	}, {
		name: "risky setting of a database", healthy: run(""), broken: run("ALTER DATABASE postgres SET zero_damaged_pages = on"),
		want: "warning setting zero_damaged_pages",
		repair: func(t *testing.T, d *database) {
			d.stops(t, fixOf(t, d.read(t), "zero_damaged_pages"), "ALTER SYSTEM would not change")
			d.psql(t, "ALTER DATABASE postgres RESET ALL")
		},
	}, {
		name: "autovacuum is off", healthy: run("ALTER DATABASE postgres SET track_counts = on"),
		broken: run("ALTER SYSTEM SET autovacuum = off; SELECT pg_reload_conf()"), want: "autovacuum .* does not run",
	}}
}

package release

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/forecast/risk"
)

func TestLockRequestsHaveTheEffectiveTimeout(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	server.Exec(t, "postgres", `CREATE ROLE ci; GRANT ALL ON SCHEMA public TO ci; SET ROLE ci;
		CREATE TABLE a (id int); CREATE TABLE b (id int); RESET ROLE`)
	installDDLLog(t, server, true)
	server.Exec(t, "postgres", "ALTER DATABASE postgres SET lock_timeout = '1min'")

	const alter = "ALTER TABLE a ALTER id DROP DEFAULT;"
	for _, c := range []struct{ sql, want string }{
		{alter, "[public.a 1m0s]"},
		{"SET lock_timeout = 0;" + alter + "SET lock_timeout = 9000", "[public.a 0s]"},
		{"BEGIN; SET LOCAL lock_timeout = 9500;" + alter + "COMMIT;" + alter, "[public.a 9.5s public.a 1m0s]"},
		{"DO $$BEGIN PERFORM set_config('lock_timeout', '9s', true);" + alter + "END$$", "[public.a 9s]"},
		{"SET statement_timeout = '50s';" + alter, "[public.a 50s]"},
		{"CREATE TABLE c (); ALTER TABLE b RENAME TO d;" + alter + "DROP TABLE d", "[public.b 1m0s public.a 1m0s]"},
		{"CREATE INDEX CONCURRENTLY i ON a (id)", "[]"},
		{"REINDEX INDEX CONCURRENTLY i", "[]"},
		{"DROP INDEX CONCURRENTLY i", "[]"},
	} {
		m := &measurement{}
		m.ddl = logDDL(t, server, true, c.sql)
		var got []any
		for _, r := range lockRequests(m) {
			got = append(got, r.Table, r.Timeout)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s", c.sql, got, c.want)
		}
	}
}

func TestLocksWithoutEventTriggersHaveTheTimeoutOfTheirOwnStep(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	server.Exec(t, "postgres", "CREATE TABLE a (id int)")
	installDDLLog(t, server, true)
	table := catalog.Object{Kind: "table", Table: "public.a"}
	if err := server.Conn(t, "postgres").QueryRow(t.Context(), "SELECT 'a'::regclass::oid").Scan(&table.OID); err != nil {
		t.Fatal(err)
	}

	const alter = "ALTER TABLE a ALTER id DROP DEFAULT;"
	for _, c := range []struct{ outside, sql, want string }{
		{"0", "TRUNCATE a", "[0s]"},
		{"0", "SET lock_timeout = '9s'; TRUNCATE a", "[9s]"},
		{"0", "SET lock_timeout = 0; TRUNCATE a", "[0s]"},
		{"0", "TRUNCATE a; SET lock_timeout = '9s'", "[0s]"},
		{"0", "SET lock_timeout = '9s'; RESET ALL; TRUNCATE a", "[0s]"},
		{"0", "BEGIN; SET LOCAL lock_timeout = 9000; LOCK a; COMMIT; TRUNCATE a", "[9s 0s]"},
		{"0", "SET lock_timeout = '1min'; SET LOCAL lock_timeout = 9000; TRUNCATE a", "[1m0s]"},
		{"0", "SELECT set_config('lock_timeout', '9s', false); TRUNCATE a", "[9s]"},
		{"0", "SELECT set_config('lock_timeout', '9s', true); TRUNCATE a", "[0s]"},
		{"0", "TRUNCATE a; SET lock_timeout = '9s';" + alter, "[0s 9s]"},
		{"0", "SET lock_timeout = '9s'; TRUNCATE a; RESET lock_timeout;" + alter, "[9s 0s]"},
		{"0", "BEGIN; LOCK a; SET lock_timeout = '9s';" + alter + "COMMIT", "[0s]"},
		{"8s", alter + "TRUNCATE a", "[8s 8s]"},
	} {
		script, err := risk.Parse(c.sql)
		if err != nil {
			t.Fatal(err)
		}
		m := &migration{parts: script.Parts(), locks: newLockWatch(server.Conn(t, "postgres"), 1, 0, noCPUTimes)}
		config := server.Conn(t, "postgres").Config()
		config.RuntimeParams["lock_timeout"] = c.outside
		config.OnNotice = func(conn *pgconn.PgConn, notice *pgconn.Notice) { m.locks.recordDDL(conn.PID(), notice) }
		if m.conn, err = pgx.ConnectConfig(t.Context(), config); err != nil {
			t.Fatal(err)
		}
		stop := m.locks.start(t.Context())
		refused, err := m.run(t.Context())
		stop()
		if err = errors.Join(err, m.conn.Close(t.Context())); refused != nil || err != nil {
			t.Fatalf("%s: %v, %v", c.sql, refused, err)
		}

		measured := &measurement{}
		measured.Schema.Before = []catalog.Object{table}
		measured.Steps = m.steps
		measured.Holds = m.locks.finishedHolds()
		measured.ddl = m.locks.ddl.commands
		for i, s := range m.steps {
			measured.Steps[i].Facts = facts.Parse(s.Text, nil)
		}
		requests := lockRequests(measured)
		slices.SortStableFunc(requests, func(a, b judge.LockRequest) int { return a.Step - b.Step })
		var got []time.Duration
		for _, r := range requests {
			got = append(got, r.Timeout)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got the timeouts %v, want %s", c.sql, got, c.want)
		}
	}
}

func TestOnlyDelaysWithinAHoldAreDeducted(t *testing.T) {
	t.Parallel()
	w := lockWatch{holds: map[holdKey]judge.LockHold{{}: {Held: 10 * time.Second, Released: time.Unix(20, 0)}}}
	for _, end := range []int64{5, 11, 15, 21, 30} {
		w.addDelays(delay{time.Unix(end, 0), 2 * time.Second})
	}
	if got := w.finishedHolds()[0].Delayed; got != 4*time.Second {
		t.Errorf("delayed = %v, want 4s", got)
	}
}

func TestLockTableIsRequestedAtItsOwnStep(t *testing.T) {
	t.Parallel()
	m := &measurement{}
	m.Steps = []judge.Step{{}, {Step: report.Step{Duration: 2000}}, {}}
	for held, want := range map[time.Duration]float64{3 * time.Second: 8, time.Millisecond: 10} {
		m.Holds = []judge.LockHold{{OID: 1, Mode: risk.AccessExclusive, Held: held}}
		if got := backdate(m, judge.LockRequest{Step: 2, OID: 1, Mode: "AccessExclusiveLock", At: 10}); got.At != want {
			t.Errorf("with a hold of %v: At = %v, want %v", held, got.At, want)
		}
	}
}

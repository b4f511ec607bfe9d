package sampler

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/forecast"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
)

// memory is a Store that remembers everything.
type memory struct{ samples []forecast.Sample }

func (m *memory) AppendSamples(_ context.Context, s []forecast.Sample) error {
	m.samples = append(m.samples, s...)
	return nil
}

// find returns the last sample whose series matches an ID and a text.
func (m *memory) find(prefix, words string) *forecast.Sample {
	for i := len(m.samples) - 1; i >= 0; i-- {
		if s := &m.samples[i]; strings.HasPrefix(s.Series.ID, prefix) &&
			(strings.Contains(s.Series.Text, words) || strings.Contains(s.Series.ID, words)) {
			return s
		}
	}
	return nil
}

// steps is a clock that the test moves.
type steps struct{ now time.Time }

func (c *steps) Now() time.Time { return c.now }

func start(t *testing.T, dsn string) (*Sampler, *memory, *steps, *bytes.Buffer) {
	t.Helper()
	store, clock, log := &memory{}, &steps{time.Unix(1_800_000_000, 0)}, &bytes.Buffer{}
	s, err := New(Options{DSN: dsn, Store: store, Clock: clock.Now, Log: slog.New(slog.NewTextHandler(log, nil)),
		DiskPath: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.disconnect)
	return s, store, clock, log
}

func round(t *testing.T, s *Sampler, c *steps, after time.Duration) {
	t.Helper()
	c.now = c.now.Add(after)
	if err := s.Sample(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestSamplerMeasuresARealServer(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "max_prepared_transactions=5")
	pg.Exec(t, "postgres", `CREATE EXTENSION pg_stat_statements`)
	pg.Exec(t, "postgres", pgtest.Traps)
	pg.Exec(t, "postgres", `CREATE ROLE watcher LOGIN; GRANT pg_monitor, pg_read_all_data TO watcher`)
	pg.Exec(t, "postgres", `CREATE TABLE parent (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, doc text);
		CREATE SEQUENCE child_seq START 2000000000;
		CREATE TABLE "Child" (id int PRIMARY KEY DEFAULT nextval('child_seq'), parent_id int REFERENCES parent);
		CREATE TABLE natural_key (no smallint PRIMARY KEY, "childId" int, session_id int);
		CREATE TABLE odd (id bigint GENERATED ALWAYS AS IDENTITY (INCREMENT 2) PRIMARY KEY);
		INSERT INTO odd DEFAULT VALUES;
		INSERT INTO odd OVERRIDING SYSTEM VALUE SELECT generate_series(2, 100, 2) UNION SELECT 51;
		INSERT INTO parent (doc) SELECT repeat(md5(g::text), 300) FROM generate_series(1, 200) g;
		INSERT INTO "Child" (parent_id) SELECT 1 + g % 200 FROM generate_series(1, 500) g;
		INSERT INTO natural_key VALUES (77);
		ANALYZE`)
	// A session reports its statistics when it ends, shortly after its client does.
	awaitStatistics := func(what, condition string) {
		t.Helper()
		pacetest.Eventually(t, "the statistics show the "+what, func() bool {
			return pg.Query(t, "postgres", `SELECT count(*) FROM pg_stat_user_tables WHERE `+condition)[0][0] == "1"
		})
	}

	awaitStatistics("inserted rows", `relname = 'Child' AND n_tup_ins = 500`)
	s, store, clock, log := start(t, pg.DSN("watcher", "postgres"))
	round(t, s, clock, 0)
	conn := pg.Conn(t, "postgres")
	for i := range 30 {
		if _, err := conn.Exec(t.Context(), `SELECT count(*) FROM parent WHERE id > $1`, i); err != nil {
			t.Fatal(err)
		}
	}

	if pg.Version() >= 15 {
		_, err := conn.Exec(t.Context(), `SELECT pg_stat_force_next_flush()`)
		if err != nil {
			t.Fatal(err)
		}
	} else {
		if err := conn.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		awaitStatistics("calls", `relname = 'parent' AND seq_scan + idx_scan >= 530`) // the 500 are of the foreign key
	}

	round(t, s, clock, 10*time.Second)
	if got := store.find("load.calls:", "FROM parent WHERE id"); got == nil || got.Value != 3 {
		t.Errorf("30 calls in 10 s: %+v, want 3 per second", got)
	}
	if got := store.find("load.total_calls", ""); got == nil || got.Value < 3 {
		t.Errorf("total calls: %+v, want at least 3 per second", got)
	}
	if store.find("load.calls:", "pg_relation_size") != nil || store.find("load.calls:", "pg_stat_database") != nil {
		t.Error("the sampler's own statements are part of the load")
	}

	for id, want := range map[string]float64{
		"key.last:public.Child.id": 2_000_000_499, "key.max:public.Child.id": 1<<31 - 1,
		"key.first:public.Child.id":      2_000_000_000,
		"key.taken:public.odd.id":        51,
		"key.last:public.natural_key.no": 77, "key.max:public.natural_key.no": 32767, "key.last:public.parent.id": 200,
		"volume.live_rows:public.Child": 500, "volume.live_rows:public.parent": 200,
		"volume.rows_inserted:public.Child": 500,
	} {
		if got := store.find(id, ""); got == nil || got.Value != want {
			t.Errorf("%s: got %+v, want %v", id, got, want)
		}
	}

	if free, known := s.WALFree(t.Context()); !known || free <= 0 {
		t.Errorf("WALFree = %d, %t, want a known, positive size", free, known)
	}
	for _, id := range []string{"volume.heap_bytes:public.parent", "volume.index_bytes:public.parent",
		"volume.toast_bytes:public.parent",
		"db.wal_bytes", "db.connections", "db.max_connections", "limit.xid_age", "host.cpu", "host.memory_used",
		"host.disk_free",
		"db.checkpoints", "db.cache_hits", "activity.total", "activity.user:other", "volume.dead_rows:public.parent"} {
		if got := store.find(id, ""); got == nil || got.Value < 0 || strings.Contains(id, "bytes:") && got.Value == 0 {
			t.Errorf("%s: got %+v, want a nonnegative sample, positive for a size", id, got)
		}
	}

	locksAreSampled(t, pg, s, store, clock)
	if diff := cmp.Diff([]forecast.Reference{{Child: "public.Child", Parent: "public.parent"},
		{Child: "public.natural_key", Parent: "public.Child", Guessed: true}}, s.References()); diff != "" {
		t.Errorf("references (-want +got):\n%s", diff)
	}
	if _, err := s.conn.Exec(t.Context(), `CREATE TABLE written (a int)`); err == nil {
		t.Error("the sampler's session can write")
	}
	if strings.Contains(log.String(), "WARN") {
		t.Errorf("unexpected warning in the log: %s", log)
	}
}

// locksAreSampled reads one table and writes another in an open transaction, and checks the lock samples.
func locksAreSampled(t *testing.T, pg *pgtest.Server, s *Sampler, store *memory, clock *steps) {
	t.Helper()
	tx, err := pg.Conn(t, "postgres").BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec(t.Context(), `INSERT INTO natural_key SELECT 1 FROM parent LIMIT 1`); err != nil {
		t.Fatal(err)
	}

	round(t, s, clock, 10*time.Second)
	for id, held := range map[string]bool{"lock.readers:public.parent": true, "lock.writers:public.parent": false,
		"lock.readers:public.natural_key": true,
		"lock.writers:public.natural_key": true, "lock.snapshot": true, "lock.schema": false} {
		if got := store.find(id, ""); got == nil || got.Value > 0 != held {
			t.Errorf("%s = %+v, want held = %v", id, got, held)
		}
	}

	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	pg.Exec(t, "postgres", `BEGIN; UPDATE parent SET doc = doc WHERE false; PREPARE TRANSACTION 'left behind'`)
	round(t, s, clock, 10*time.Second)
	if got := store.find("lock.writers:public.parent", ""); got == nil || got.Value <= 0 ||
		s.Held()["public.parent"].Writers <= 0 {
		t.Errorf("held by a prepared transaction: %+v, %v, want a positive age", got, s.Held())
	}

	pg.Exec(t, "postgres", `ROLLBACK PREPARED 'left behind'`)
	own := pg.Conn(t, "postgres") // the agent's own sessions end as soon as somebody waits for them
	if _, err := own.Exec(t.Context(),
		"SET application_name = 'foreshadow copy X'; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM parent"); err != nil {
		t.Fatal(err)
	}

	round(t, s, clock, 10*time.Second)
	if got := store.find("lock.snapshot", ""); got == nil || got.Value != 0 {
		t.Errorf("held by the agent itself: %+v, want 0", got)
	}
	for _, id := range []string{"lock.readers:public.parent", "lock.writers:public.natural_key"} {
		if got := store.find(id, ""); got == nil || got.Value != 0 {
			t.Errorf("%s at rest: got %+v, want 0", id, got)
		}
	}
}

func TestMissingExtensionIsLoggedOnce(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	s, store, clock, log := start(t, pg.DSN("postgres", "postgres"))
	for range 5 {
		round(t, s, clock, 10*time.Second)
	}
	if n := strings.Count(log.String(), "pg_stat_statements is not installed"); n != 1 {
		t.Errorf("the missing extension was logged %d times, want once: %s", n, log)
	}
	if store.find("db.commits", "") == nil || store.find("load.", "") != nil {
		t.Error("want db.commits, and no load series, without the extension")
	}
	if got := store.find("activity.total", ""); got == nil || got.Value != 0 {
		t.Errorf("active sessions of an idle server: %+v, want 0", got)
	}
}

func TestSamplerSkipsLockedTablesAndReconnects(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE TABLE free (a int); CREATE TABLE held (a int); CREATE TABLE indexed (a int PRIMARY KEY);
		CREATE TABLE waited (a int)`)
	s, store, clock, log := start(t, pg.DSN("postgres", "postgres"))
	conn := pg.Conn(t, "postgres")
	if _, err := conn.Exec(t.Context(), `BEGIN; LOCK TABLE held IN ACCESS EXCLUSIVE MODE; REINDEX INDEX indexed_pkey;
		LOCK TABLE waited IN ACCESS SHARE MODE`); err != nil {
		t.Fatal(err)
	}

	waiting := pg.Conn(t, "postgres").PgConn()
	ended := waiting.Exec(t.Context(), `ALTER TABLE waited ADD b int`)
	pacetest.Eventually(t, "a session waits for the lock", func() bool {
		return pg.Query(t, "postgres", `SELECT count(*) FROM pg_locks WHERE NOT granted`)[0][0] == "1"
	})

	round(t, s, clock, 0)
	if store.find("volume.heap_bytes:public.free", "") == nil {
		t.Errorf("the unlocked table was not measured: %s", log)
	}
	for _, name := range []string{"held", "indexed", "waited"} {
		if store.find("volume.heap_bytes:public."+name, "") != nil {
			t.Errorf("table %s is locked and must be left out", name)
		}
	}

	if _, err := conn.Exec(t.Context(), `ROLLBACK`); err != nil {
		t.Fatal(err)
	}
	if err := ended.Close(); err != nil {
		t.Fatal(err)
	}
	if err := pg.Stop(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	for range 20 {
		round(t, s, clock, 10*time.Second)
	}

	if n := strings.Count(log.String(), "could not connect"); n != 1 {
		t.Errorf("the connection failure was logged %d times, want once: %s", n, log)
	}
	if err := pg.Server.Start(t.Context()); err != nil {
		t.Fatal(err)
	}

	before := len(store.samples)
	round(t, s, clock, 2*maxBackoff)
	round(t, s, clock, 2*maxBackoff)
	if got := store.find("volume.heap_bytes:public.held", ""); got == nil || len(store.samples) == before {
		t.Errorf("after its return the primary is not sampled: %s", log)
	}
}

func TestFailingReadingBacksOff(t *testing.T) {
	t.Parallel()
	s, _, clock, _ := start(t, "host=/nowhere")
	calls := 0
	s.collectors = []*collector{{name: "broken", every: 10 * time.Second, local: true,
		read: func(context.Context, *batch) error {
			calls++
			return errors.New("broken")
		}}}
	for range 100 {
		round(t, s, clock, 10*time.Second)
	}
	if calls < 3 || calls > 12 {
		t.Errorf("%d attempts in 100 rounds, want 3 to 12", calls)
	}
}

func TestInvalidOptionsAreRejected(t *testing.T) {
	t.Parallel()
	if _, err := New(Options{DSN: "host=x"}); err == nil {
		t.Error("New accepted options without a store")
	}
	if _, err := New(Options{Store: &memory{}, DSN: "password=hunter2 port=x"}); err == nil ||
		strings.Contains(err.Error(), "hunter2") {
		t.Errorf("invalid DSN: error = %v, want one without the password", err)
	}
}

func TestSampleNowReadsRareStatementsBeforeTheInterval(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE EXTENSION pg_stat_statements")
	s := newSampler(Options{DSN: pg.DSN("postgres", "postgres"), Store: &memory{}, Interval: time.Hour})
	s.statements.top = 0
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(t.Context()) })
	t.Cleanup(running.Wait)
	<-s.Sampled()

	pg.Exec(t, "postgres", "SELECT 1 AS rare")
	isRare := func(u forecast.RoleUsage) bool { return u.Text == "SELECT $1 AS rare" && !u.LastCall.IsZero() }
	s.SampleNow(t.Context())
	if !slices.ContainsFunc(s.Usage(), isRare) {
		t.Errorf("usage = %v, want the rare statement; delays: %v", s.Usage(), s.Delays())
	}
}

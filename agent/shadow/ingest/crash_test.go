package ingest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
	"foreshadow/sql/result"

	"github.com/jackc/pgx/v5"
)

// The variables that turn the test binary into an agent, which only a signal ends.
const (
	crashDir = "FORESHADOW_CRASH_DIR"
	crashDSN = "FORESHADOW_CRASH_DSN"

	crashMemory = "FORESHADOW_CRASH_MEMORY" // what DuckDB may use
	crashPart   = "FORESHADOW_CRASH_PART"   // bytes of a table that are copied in one piece
	crashRead   = "FORESHADOW_CRASH_READ"   // the table that a process reads, instead of following the primary
	crashLarge  = "FORESHADOW_CRASH_LARGE"  // bytes from which values are kept apart
	crashSeal   = "FORESHADOW_CRASH_SEAL"   // how often the history is sealed
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(crashDir); dir != "" {
		if err := victim(dir, os.Getenv(crashDSN)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// victim is the agent that is killed.
func victim(dir, dsn string) error {
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	part, _ := strconv.ParseInt(os.Getenv(crashPart), 10, 64)
	large, _ := strconv.Atoi(os.Getenv(crashLarge))
	memory := cmp.Or(os.Getenv(crashMemory), "1GB")
	seal, _ := time.ParseDuration(os.Getenv(crashSeal))
	store, err := shadow.Open(context.Background(), shadow.Options{Dir: dir, MemoryLimit: memory, Threads: 2, Seal: cmp.Or(seal, 200*time.Millisecond), Large: large, Log: log})
	if err != nil {
		return err
	}
	if name := os.Getenv(crashRead); name != "" {
		return errors.Join(readWhole(store, name), store.Close())
	}
	src, err := capture.New(capture.Options{DSN: dsn, Spool: filepath.Join(dir, "spool"), Log: log})
	if err != nil {
		return err
	}
	in, err := New(Options{Name: "test", Source: src, Store: store, Part: part, Log: log})
	if err != nil {
		return err
	}
	return in.Run(context.Background())
}

// readWhole reads a table as a client does, row by row.
func readWhole(store *shadow.DB, name string) error {
	shape, err := store.At(context.Background(), history.Named{Schemas: []string{"public"}, Name: name}, history.AsOf{})
	if err != nil || shape == nil {
		return fmt.Errorf("find %s: %w", name, err)
	}
	rows, err := store.Rows(context.Background(), shape.OID, 0)
	if err != nil {
		return err
	}
	defer rows.Close()
	var row []byte
	for b, err := range result.Batches(context.Background(), rows) {
		if err != nil {
			return err
		}
		for i := range b.Len {
			row = append(row[:0], b.Columns[0].Bytes[i]...)
		}
	}
	return nil
}

const crashSchema = `CREATE TABLE journal (client int, n bigint, PRIMARY KEY (client, n));
	CREATE TABLE counter (client int PRIMARY KEY, n bigint); INSERT INTO counter SELECT g, 0 FROM generate_series(0, 9) g;
	CREATE TABLE acc (id int PRIMARY KEY, v bigint, body text); INSERT INTO acc SELECT g, 0, repeat(md5(g::text), CASE WHEN g % 50 = 0 THEN 300 ELSE 1 END) FROM generate_series(1, 20000) g;
	ALTER TABLE acc ALTER body SET STORAGE EXTERNAL;
	CREATE TABLE items (id bigserial PRIMARY KEY, who int, v text);
	CREATE TABLE heap (a int, b text); ALTER TABLE heap REPLICA IDENTITY FULL;
	CREATE TABLE beat (n bigint PRIMARY KEY)`

// work is one client of the load, held back where the agent cannot follow. Whether a commit that failed happened is for
// the primary to say, so it counts there.
func work(ctx context.Context, dsn string, client int, r *rand.Rand, slot *slotWatch) {
	for ctx.Err() == nil {
		c, err := pgx.Connect(ctx, dsn)
		if err != nil {
			select {
			case <-ctx.Done():
			case <-time.After(20 * time.Millisecond):
			}
			continue
		}
		for err == nil && ctx.Err() == nil {
			if slot.behind.Load() < 4<<20 {
				err = transaction(ctx, c, client, r)
			}
			select {
			case <-ctx.Done():
			case <-time.After(30 * time.Millisecond):
			}
		}
		_ = c.Close(context.Background())
	}
}

func transaction(ctx context.Context, c *pgx.Conn, client int, r *rand.Rand) error {
	sql := fmt.Sprintf(`BEGIN; UPDATE counter SET n = n + 1 WHERE client = %[1]d; INSERT INTO journal SELECT client, n FROM counter WHERE client = %[1]d;
		UPDATE acc SET v = v + 1 WHERE id = %[2]d; UPDATE acc SET v = v - 1 WHERE id = %[3]d;`, client, (1+r.IntN(400))*50, r.IntN(20000))
	switch r.IntN(12) {
	case 0:
		sql += fmt.Sprintf("INSERT INTO items (who, v) SELECT %d, md5(g::text) FROM generate_series(1, 100) g;", client)
	case 1:
		sql += fmt.Sprintf("DELETE FROM items WHERE who = %d AND id %% 3 = 0;", client)
	case 2:
		sql += fmt.Sprintf("INSERT INTO heap VALUES (%d, 'x'), (%d, 'x');", client, client)
	case 3:
		sql += fmt.Sprintf("DELETE FROM heap WHERE ctid IN (SELECT ctid FROM heap WHERE a = %d LIMIT 1);", client)
	case 4:
		sql += fmt.Sprintf("UPDATE items SET id = -id WHERE who = %d AND id %% 7 = 0;", client)
	case 5:
		sql += fmt.Sprintf("SAVEPOINT s; DELETE FROM items WHERE who = %d; ROLLBACK TO s;", client)
	case 6:
		_, err := c.Exec(ctx, sql+"ROLLBACK")
		return err
	}
	_, err := c.Exec(ctx, sql+"COMMIT")
	return err
}

func TestCrashesNeitherLoseNorRepeatTransactions(t *testing.T) {
	t.Parallel()
	seed := uint64(time.Now().UnixNano())
	if s := os.Getenv("FORESHADOW_SEED"); s != "" {
		seed, _ = strconv.ParseUint(s, 10, 64)
	}
	t.Logf("seed: FORESHADOW_SEED=%d", seed)
	r := rand.New(rand.NewPCG(seed, 1))
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", crashSchema)
	dir := t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	var load sync.WaitGroup
	slot := &slotWatch{pg: pg}
	load.Go(func() { slot.run(ctx) })
	for i := range 2 {
		load.Go(func() { work(ctx, pg.DSN("postgres", "postgres"), i, rand.New(rand.NewPCG(seed, uint64(i+2))), slot) })
	}

	crashes := 22
	if testing.Short() {
		crashes = 9
	}
	for round := range crashes {
		kill := spawn(t, pg, dir)
		if round > 2 && round%3 != 0 { // most are killed while they stream, some while they start or copy
			before := slot.confirmed.Load()
			pacetest.Eventually(t, "the agent has confirmed something new", func() bool { return slot.confirmed.Load() > before })
		}
		<-time.After(time.Duration(50+r.IntN(600)) * time.Millisecond)
		if r.IntN(10) < 3 { // the agent lives on through the primary's crash for a while
			revive(t, pg)
			<-time.After(time.Duration(r.IntN(300)) * time.Millisecond)
		}
		kill()
		if round%4 == 3 {
			pg.Exec(t, "postgres", "CHECKPOINT") // as a primary does; without any, the slot goes back to its beginning at each crash
		}
	}

	cancel()
	load.Wait()
	a := run(t, pg, dir)
	a.catchUp()
	for _, table := range []string{"journal", "counter", "acc", "items", "heap"} {
		a.awaitEqual(table)
	}
	a.checkLoggedOnce()
}

// slotWatch follows the slot on one connection: how far it was ever confirmed, and how many bytes of WAL are not.
type slotWatch struct {
	pg                *pgtest.Server
	confirmed, behind atomic.Int64
}

func (s *slotWatch) run(ctx context.Context) {
	for ctx.Err() == nil {
		if c, err := pgx.Connect(ctx, s.pg.DSN("postgres", "postgres")); err == nil {
			for err == nil {
				err = s.look(ctx, c)
				<-time.After(50 * time.Millisecond)
			}
			_ = c.Close(context.Background())
		}
		<-time.After(20 * time.Millisecond)
	}
}

func (s *slotWatch) look(ctx context.Context, c *pgx.Conn) error {
	var confirmed, behind int64
	err := c.QueryRow(ctx, `SELECT coalesce(max(pg_wal_lsn_diff(confirmed_flush_lsn, '0/0')), 0)::int8,
		coalesce(max(pg_wal_lsn_diff(pg_current_wal_lsn(), confirmed_flush_lsn)), 0)::int8 FROM pg_replication_slots`).Scan(&confirmed, &behind)
	if err == nil {
		s.confirmed.Store(max(confirmed, s.confirmed.Load()))
		s.behind.Store(behind)
	}
	return err
}

// spawn starts an agent and gives the function that kills it.
func spawn(t testing.TB, pg *pgtest.Server, dir string) func() {
	t.Helper()
	cmd := agentProcess(t, pg, dir, crashLarge+"=500")
	said := &bytes.Buffer{}
	cmd.Stderr = said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return func() {
		_ = cmd.Process.Kill()
		err := cmd.Wait()
		if s, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); !ok || !s.Signaled() || s.Signal() != syscall.SIGKILL {
			t.Errorf("the agent ended by itself: %v\n%s", err, said)
		}
	}
}

// revive kills the primary and starts it again. A backend that was being forked when its postmaster died can hold the
// shared memory a moment longer.
func revive(t testing.TB, pg *pgtest.Server) {
	t.Helper()
	if err := pg.Server.Kill(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var err error
	pacetest.Eventually(t, "the primary starts again", func() bool {
		err = pg.Server.Start(ctx)
		return err == nil || !strings.Contains(err.Error(), "still in use")
	})
	if err != nil {
		t.Fatal(err)
	}
}

// checkLoggedOnce checks that the log has every transaction of the journal, and every step of every counter, exactly once.
func (a *agent) checkLoggedOnce() {
	a.t.Helper()
	want := a.pg.Query(a.t, "postgres", "SELECT (SELECT count(*) FROM journal)::text, (SELECT sum(n) FROM counter)::text")[0]
	rows, err := a.store.Query(a.t.Context(), history.Query{SQL: fmt.Sprintf(`SELECT
		(SELECT count(*) FROM log WHERE oid = %[1]d AND op = 1), (SELECT count(DISTINCT pk) FROM log WHERE oid = %[1]d AND op = 1),
		(SELECT count(*) FROM log WHERE oid = %[2]d AND op = 2), (SELECT count(DISTINCT after) FROM log WHERE oid = %[2]d AND op = 2),
		(SELECT count(*) FROM log) - (SELECT count(*) FROM (SELECT DISTINCT lsn, seq FROM log)),
		(SELECT count(*) FROM gaps)`, a.oid("journal"), a.oid("counter"))})
	if err != nil {
		a.t.Fatal(err)
	}
	defer rows.Close()

	b, err := rows.Next(a.t.Context())
	if err != nil {
		a.t.Fatal(err)
	}

	copied := a.copied()
	got := func(i int) int64 { return b.Columns[i].Ints[0] }
	n, _ := strconv.ParseInt(want[0], 10, 64)
	for i := range 4 {
		if got(i)+copied != n {
			a.t.Errorf("%d of %d transactions are in the log (%d), %d were copied before it began", got(i), n, i, copied)
		}
	}
	if got(4) != 0 || got(5) != 0 {
		a.t.Errorf("duplicate changes = %d, gaps = %d; want none", got(4), got(5))
	}
	a.t.Logf("%d transactions in the log, %d copied", got(0), copied)
}

// copied counts the journal's rows that came with the initial copy.
func (a *agent) copied() int64 {
	a.t.Helper()
	rows, err := a.store.Query(a.t.Context(), history.Query{SQL: fmt.Sprintf(`SELECT count(*) FROM b%[1]d_1 WHERE c1 < coalesce(
		(SELECT min((after->>'n')::BIGINT) FROM log l WHERE l.oid = %[1]d AND (after->>'client')::INTEGER = c0), 9000000000)`, a.oid("journal"))})
	if err != nil {
		a.t.Fatal(err)
	}
	defer rows.Close()
	b, err := rows.Next(a.t.Context())
	if err != nil {
		a.t.Fatal(err)
	}
	return b.Columns[0].Ints[0]
}

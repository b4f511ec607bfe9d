package yield_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/postgres/yield"
)

func TestGuardEndsOnlyReadsThatBlockOthers(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "deadlock_timeout=1min") // we must be first
	pg.Exec(t, "postgres", "CREATE ROLE agent LOGIN; CREATE ROLE duty; GRANT pg_read_all_data TO duty; GRANT duty TO agent; ALTER ROLE agent SET role = duty; CREATE TABLE a (); CREATE TABLE b (); CREATE TABLE c (i int)")
	connect := func(ctx context.Context, role, name string) (*pgx.Conn, error) {
		return pgx.Connect(ctx, pg.DSN(role, "postgres")+" application_name='"+name+"'")
	}
	run := func(role, name string, statements ...string) func() error { // gives what the last one comes to
		t.Helper()
		c, err := connect(t.Context(), role, name)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close(context.Background()) })

		last := len(statements) - 1
		for _, sql := range statements[:last] {
			if _, err := c.Exec(t.Context(), sql); err != nil {
				t.Fatalf("%s: %v", sql, err)
			}
		}

		done := make(chan error, 1)
		go func() {
			_, err := c.Exec(t.Context(), statements[last])
			done <- err
		}()
		return func() error { return <-done }
	}
	guard := yield.New(func(ctx context.Context) (*pgx.Conn, error) { return connect(ctx, "agent", "guard") })
	hold := func(patience time.Duration) (context.Context, string) {
		within, name, release := guard.Hold(t.Context(), "copy", patience)
		t.Cleanup(release)
		return within, name
	}
	ended := func(what string, within context.Context) {
		t.Helper()
		<-within.Done()
		if !errors.Is(context.Cause(within), yield.ErrWaitedFor) {
			t.Errorf("%s: %v, want ErrWaitedFor", what, context.Cause(within))
		}
	}

	calm, name := hold(time.Hour)
	_ = run("agent", name, "BEGIN", "LOCK TABLE b IN ACCESS SHARE MODE")()
	impatient, name := hold(0)
	_ = run("agent", name, "BEGIN", "LOCK TABLE a IN ACCESS SHARE MODE")()
	if err := run("postgres", "app", "ALTER TABLE a ADD i int")(); err != nil {
		t.Error(err)
	}
	ended("somebody waits", impatient)

	snapshot, name := hold(50 * time.Millisecond)
	_ = run("agent", name, "BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT FROM c")()
	if err := run("postgres", "app", "CREATE INDEX CONCURRENTLY ON c (i)")(); err != nil {
		t.Error(err)
	}
	ended("an index waits for a snapshot's end", snapshot)

	deadlocked, name := hold(time.Hour)
	_ = run("postgres", "app", "BEGIN", "LOCK TABLE c")()
	ours := run("agent", name, "BEGIN", "LOCK TABLE a IN ACCESS SHARE MODE", "LOCK TABLE c IN ACCESS SHARE MODE")
	theirs := run("postgres", "app", "ALTER TABLE a ADD j int")
	ended("both wait", deadlocked)
	if err := ours(); err == nil {
		t.Error("the agent's session got its lock, want it terminated")
	}
	if err := theirs(); err != nil {
		t.Error(err)
	}
	if calm.Err() != nil {
		t.Errorf("a read that blocks nobody ended with %v, want it to continue", context.Cause(calm))
	}
}

// session is a connection on which nothing arrives any more once it is cut, without a word to either side.
type session struct {
	net.Conn
	cut *atomic.Bool
}

func (s session) Write(b []byte) (int, error) {
	if s.cut.Load() {
		return len(b), nil
	}
	return s.Conn.Write(b)
}

func TestGuardReplacesItsDeadConnection(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE TABLE a ()")
	cut := &atomic.Bool{}
	guard := yield.New(func(ctx context.Context) (*pgx.Conn, error) {
		cfg, err := pgx.ParseConfig(pg.DSN("postgres", "postgres"))
		if err != nil {
			return nil, err
		}
		dial, own := cfg.DialFunc, cut
		cfg.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
			c, err := dial(ctx, network, addr)
			return session{c, own}, err
		}
		return pgx.ConnectConfig(ctx, cfg)
	})

	for range 2 {
		within, name, release := guard.Hold(t.Context(), "copy", 0)
		c, err := pgx.Connect(t.Context(), pg.DSN("postgres", "postgres")+" application_name='"+name+"'")
		if err == nil {
			_, err = c.Exec(t.Context(), "BEGIN; LOCK TABLE a IN ACCESS SHARE MODE")
		}
		if err != nil {
			t.Fatal(err)
		}
		pg.Exec(t, "postgres", "ALTER TABLE a ADD i int; ALTER TABLE a DROP i")
		<-within.Done()
		if !errors.Is(context.Cause(within), yield.ErrWaitedFor) {
			t.Errorf("cause = %v, want ErrWaitedFor", context.Cause(within))
		}
		release()
		_ = c.Close(t.Context())
		cut.Store(true)
		cut = &atomic.Bool{} // the next session is sound
	}
}

func TestGuardWithoutAConnectionEndsReadsAndBacksOff(t *testing.T) {
	t.Parallel()
	refused, asked := errors.New("too many clients"), make(chan time.Time, 100)
	guard := yield.New(func(context.Context) (*pgx.Conn, error) {
		asked <- time.Now()
		return nil, refused
	})
	within, _, release := guard.Hold(t.Context(), "copy", time.Hour)
	defer release()
	<-within.Done()
	if !errors.Is(context.Cause(within), refused) {
		t.Errorf("cause = %v, want %v", context.Cause(within), refused)
	}
	if first, second := <-asked, <-asked; second.Sub(first) < time.Second {
		t.Errorf("reconnected after %s, want at least 1s", second.Sub(first))
	}
}

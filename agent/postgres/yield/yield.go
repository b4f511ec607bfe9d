// Package yield terminates agent sessions that block the application by holding a lock or a snapshot. capture uses it
// for table copies, and mirror for dumps. Sessions are identified by their application_name.
package yield

import (
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/cluster/pace"
)

// ErrWaitedFor means that a read was canceled or not started because it blocked another session. It can be retried.
var ErrWaitedFor = errors.New("the agent blocked another session on the primary")

// checkInterval is far shorter than deadlock_timeout and the usual lock_timeout of applications.
const checkInterval = 25 * time.Millisecond

// A connection to a dead server may hang forever. Checks get more time than pings, to allow for a busy server.
const (
	pingTimeout  = time.Second
	checkTimeout = 5 * time.Second
	retryPause   = time.Second
)

// Guard watches all reads on one primary. Its monitoring session stays open between reads.
type Guard struct {
	connect func(context.Context) (*pgx.Conn, error)

	lifecycle sync.Mutex // held while the watcher starts or stops
	stop      func()
	conn      *pgx.Conn // used only by the watcher while it runs

	mu       sync.Mutex
	readings map[string]*reading // by application_name
}

// reading is a group of sessions that read together.
type reading struct {
	maxWait     time.Duration
	waitedSince time.Time // when it began to block another session; zero if it does not
	end         context.CancelCauseFunc
}

// New returns a Guard. connect must open a session with the same role as the reads.
func New(connect func(context.Context) (*pgx.Conn, error)) *Guard {
	return &Guard{connect: connect, readings: map[string]*reading{}}
}

// Hold guards all sessions that use the returned application_name until release is called. They may block other
// sessions for at most maxWait, and not at all while they wait for a lock, because PostgreSQL could resolve the
// resulting deadlock against the application. Otherwise they are terminated and the context ends with cause
// ErrWaitedFor. If the check fails, the context ends with that error.
func (g *Guard) Hold(ctx context.Context, kind string, maxWait time.Duration) (within context.Context, name string,
	release func()) {
	within, end := context.WithCancelCause(ctx)
	name = kind + " " + rand.Text()
	g.lifecycle.Lock()
	defer g.lifecycle.Unlock()
	if g.update(func() { g.readings[name] = &reading{maxWait: maxWait, end: end} }) == 1 {
		g.stop = g.start(context.WithoutCancel(ctx))
	}
	return within, name, sync.OnceFunc(func() {
		end(nil)
		g.lifecycle.Lock()
		defer g.lifecycle.Unlock()
		if g.update(func() { delete(g.readings, name) }) == 0 {
			g.stop()
		}
	})
}

// update returns the number of readings after f.
func (g *Guard) update(f func()) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
	return len(g.readings)
}

// start runs the watcher. stop ends it and waits for it to exit.
func (g *Guard) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			err := g.watch(ctx)
			for _, r := range g.active() { // empty after stop
				r.end(err)
			}
			if errors.As(err, new(connectError)) { // do not hammer a primary that is out of connections
				pace.Sleep(ctx, retryPause)
			}
		}
	}()
	return func() { cancel(); <-done }
}

func (g *Guard) active() map[string]*reading {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.readings)
}

// connectError wraps a connection error.
type connectError struct{ error }

func (r connectError) Unwrap() error { return r.error }

// watch polls for blocked sessions. Reads that end before the first check need no connection.
func (g *Guard) watch(ctx context.Context) error {
	known := false
	for range pace.Ticks(ctx, checkInterval) {
		err := g.ensureSession(ctx, known)
		if err == nil {
			err = g.endBlockers(ctx, g.conn)
		}
		if err != nil {
			return fmt.Errorf("check for blocked sessions: %w", err)
		}
		known = true
	}
	return ctx.Err()
}

// ensureSession connects if necessary. Unless known is set, it pings the old session, which may have been closed.
func (g *Guard) ensureSession(ctx context.Context, known bool) error {
	if g.conn != nil && !known && g.ping(ctx) != nil {
		_ = g.conn.Close(ctx)
	}
	if g.conn != nil && !g.conn.IsClosed() {
		return nil
	}
	c, err := g.connect(ctx)
	if err != nil {
		return connectError{err}
	}
	// The login's default role may lack the right to terminate its sessions. Planning takes far longer than the check.
	_, err = c.PgConn().Exec(ctx, "SET ROLE NONE; SET plan_cache_mode = force_generic_plan").ReadAll()
	if err == nil {
		_, err = c.Prepare(ctx, waiting, waitingSQL)
	}
	if err != nil {
		_ = c.Close(ctx)
		return err
	}
	g.conn = c
	return nil
}

func (g *Guard) ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	return g.conn.Ping(ctx)
}

// Close closes the guard's session. No read may be running.
func (g *Guard) Close(ctx context.Context) {
	g.lifecycle.Lock()
	defer g.lifecycle.Unlock()
	if g.conn != nil {
		_ = g.conn.Close(ctx)
		g.conn = nil
	}
}

//go:embed waiting.sql
var waitingSQL string

const waiting = "waiting" // the prepared statement

func (g *Guard) endBlockers(ctx context.Context, c *pgx.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	readings := g.active()
	rows, err := c.Query(ctx, waiting, slices.Collect(maps.Keys(readings)))
	if err != nil {
		return err
	}

	blocking := map[string]bool{} // true if the blocking read is itself waiting
	var name string
	var waits bool
	if _, err := pgx.ForEachRow(rows, []any{&name, &waits},
		func() error { blocking[name] = waits; return nil }); err != nil {
		return err
	}

	for name, r := range readings {
		waits, blocks := blocking[name]
		switch {
		case !blocks:
			r.waitedSince = time.Time{}
			continue
		case r.waitedSince.IsZero():
			r.waitedSince = time.Now()
		}
		if waits || time.Since(r.waitedSince) >= r.maxWait {
			r.end(ErrWaitedFor)
			if err := terminate(ctx, c, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// terminate also ends sessions whose client is gone, which a backend does not notice while it waits for a lock.
func terminate(ctx context.Context, c *pgx.Conn, name string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_, err := c.Exec(ctx, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = $1 AND "+
		"usename = session_user", name)
	return err
}

package switchover

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/cluster/state"
)

// standby is a successor without a keeper.
type standby struct {
	server *pgtest.Detached
	said   *[]string // what its keeper would have been told
}

func (s standby) Control() *postgres.Control { return s.server.Control }
func (s standby) Address() (string, int)     { return s.server.Host, s.server.Port }
func (s standby) DSN(db string) string       { return s.server.DSN(db) }
func (s standby) Slot() string               { return s.server.Slot }
func (s standby) say(what string) error      { *s.said = append(*s.said, what); return nil }
func (s standby) Begin() error               { return s.say("begin") }
func (s standby) Abandon() error             { return s.say("abandon") }
func (s standby) MarkPromoted() error        { return s.say("took over") }

// pair is a primary, its standby, and who switches between them.
type pair struct {
	t        testing.TB
	dir      string
	switcher *Switcher
	options  Options
	either   string // connection string of both, for clients

	mu                 sync.Mutex
	primary, successor *pgtest.Detached
	said               []string
	requests           uint64
	between            func() // happens between two lives of a killed agent
}

func start(t testing.TB, change ...func(*Options)) *pair {
	t.Helper()
	p := &pair{t: t, dir: pgtest.Dir(t)}
	p.primary = pgtest.StartDetached(t, 5432, "max_wal_size=128MB", "archive_mode=on", "archive_command=true",
		"unix_socket_permissions=0750")
	p.run("CREATE TABLE acknowledged (n int8 PRIMARY KEY)")
	p.successor = p.primary.Follow(t, 5433, "next")
	p.either = fmt.Sprintf("host=%s,%s port=5432,5433 user=postgres dbname=postgres target_session_attrs=read-write "+
		"connect_timeout=5", p.primary.Host, p.successor.Host)
	p.options = Options{Dir: p.dir, DSN: p.either, Slots: func() []Slot { return nil }, Ready: func(string) []Item { return nil },
		Standby: p.find, Follow: p.follow,
		Clients: "true", Limit: 30 * time.Second, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}
	for _, c := range change {
		c(&p.options)
	}
	p.reopen()
	return p
}

// reopen creates the Switcher, as a start of the agent does.
func (p *pair) reopen() {
	p.t.Helper()
	var err error
	if p.switcher, err = New(p.options); err != nil {
		p.t.Fatal(err)
	}
	p.switcher.unready = time.Minute // the test machine may be overloaded
}

func name(server *pgtest.Detached) string { return filepath.Base(filepath.Dir(server.Dir())) }

// find knows each server by its folder, whatever it is at the moment.
func (p *pair) find(called string) (Standby, error) {
	for _, server := range []*pgtest.Detached{p.primary, p.successor} {
		if name(server) == called {
			return standby{server, &p.said}, nil
		}
	}
	return nil, fmt.Errorf("no server %s", called)
}

// follow exchanges the roles of both servers.
func (p *pair) follow(f Follower) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.primary.Dir() != f.Dir {
		return nil // told twice
	}
	host, port := p.primary.Host, p.primary.Port
	p.primary, p.successor = p.successor, p.primary
	p.successor.Slot = f.Slot
	if f.Port != port { // they have exchanged their addresses
		p.primary.Host, p.primary.Port = host, port
		p.successor.Host, p.successor.Port = f.Host, f.Port
	}
	return nil
}

func (p *pair) run(sql string) {
	p.t.Helper()
	conn, err := pgx.Connect(p.t.Context(), p.primary.DSN("postgres"))
	if err != nil {
		p.t.Fatal(err)
	}
	defer conn.Close(context.Background())
	if _, err := conn.Exec(p.t.Context(), sql); err != nil {
		p.t.Fatalf("%v in: %s", err, sql)
	}
}

// request plans a switch as SWITCH OVER TO does.
func (p *pair) request(params map[string]string) state.Request {
	p.t.Helper()
	plan, err := p.switcher.Plan(p.t.Context(), name(p.successor), params)
	if err != nil {
		p.t.Fatal(err)
	}
	p.requests++
	return state.Request{ID: p.requests, Plan: plan.Text()}
}

func (p *pair) execute() (string, error) {
	p.t.Helper()
	return p.switcher.Execute(p.t.Context(), p.request(nil))
}

// writer commits one number after another, as an application does that connects again after any error.
type writer struct {
	stop         func() (pause time.Duration)
	acknowledged []int64
	errors       int
}

func (p *pair) write(from int64) *writer {
	w := &writer{}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan time.Duration)
	began := make(chan struct{})
	go func() {
		var conn *pgx.Conn
		var longest time.Duration
		last := time.Now()
		started := false
		for n := from; ctx.Err() == nil; n++ {
			err := error(nil)
			if conn == nil {
				conn, err = pgx.Connect(ctx, p.either)
			}
			if err == nil {
				_, err = conn.Exec(ctx, "INSERT INTO acknowledged VALUES ($1)", n)
			}
			if err != nil {
				w.errors++
				if conn != nil {
					_ = conn.Close(context.Background())
					conn = nil
				}
				pace.Sleep(ctx, 2*time.Millisecond)
				continue
			}

			w.acknowledged = append(w.acknowledged, n)
			longest, last = max(longest, time.Since(last)), time.Now()
			if !started {
				started = true
				close(began)
			}
		}

		if conn != nil {
			_ = conn.Close(context.Background())
		}
		done <- max(longest, time.Since(last))
	}()
	<-began
	w.stop = func() time.Duration { cancel(); return <-done }
	return w
}

func (p *pair) wantNoLostWrites(w *writer) {
	p.t.Helper()
	var text strings.Builder
	for _, n := range w.acknowledged {
		fmt.Fprintf(&text, "%d,", n)
	}
	lost := p.primary.Value(p.t, "postgres", "SELECT count(*)::text FROM "+
		"(SELECT unnest(string_to_array($1, ',')::int8[]) EXCEPT SELECT n FROM acknowledged) lost", strings.TrimSuffix(text.String(), ","))
	if lost != "0" {
		p.t.Errorf("%s of %d acknowledged writes are lost", lost, len(w.acknowledged))
	}
}

// waitForReplication waits until the application writes and the standby streams. It starts the standby, which a
// rollback may leave to the Keeper.
func (p *pair) waitForReplication() {
	p.t.Helper()
	if err := p.successor.Start(p.t.Context()); err != nil {
		p.t.Fatal(err)
	}
	before := p.primary.Value(p.t, "postgres", "SELECT pg_current_wal_lsn()::text")
	pacetest.Eventually(p.t, "clients write again", func() bool {
		return before != p.primary.Value(p.t, "postgres", "SELECT pg_current_wal_lsn()::text")
	})
	pacetest.Eventually(p.t, "the other server follows", func() bool {
		return p.successor.Value(p.t, "postgres", "SELECT pg_is_in_recovery()::text") == "true" &&
			p.primary.Value(p.t, "postgres", "SELECT (count(*) = 1)::text FROM pg_stat_replication WHERE state = 'streaming'") == "true"
	})
}

package workload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/agent/orchestrator/host/local"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
)

// shop is a server with a small shop, and options for a load on it.
func shop(t testing.TB) (*pgtest.Server, Options) {
	t.Helper()
	schema, err := os.ReadFile("testdata/shop.sql")
	if err != nil {
		t.Fatal(err)
	}
	server, o := plain(t)
	server.Exec(t, "postgres", string(schema))
	return server, o
}

// plain is an empty server, and options for a load on it.
func plain(t testing.TB) (*pgtest.Server, Options) {
	t.Helper()
	server := pgtest.Start(t)
	return server, Options{Seed: 1, Connections: 4, Meter: local.Meter(server.PID),
		Guard:   Guard{SocketDir: server.SocketDir(), Primary: "1"},
		Connect: plainConnect(server)}
}

func plainConnect(server *pgtest.Server) Connect {
	return func(ctx context.Context) (*pgx.Conn, error) {
		return pgx.Connect(ctx, server.DSN(postgres.Superuser, "postgres"))
	}
}

// texts are what the shop's application sends, as pg_stat_statements has it.
var texts = []string{
	`SELECT * FROM customers WHERE id = $1`,
	`SELECT id, name FROM customers WHERE email = $1`,
	`SELECT * FROM customers WHERE lower(name) LIKE lower($1) ORDER BY name LIMIT $2`,
	`SELECT * FROM orders WHERE customer_id = $1 ORDER BY created_at DESC LIMIT $2 OFFSET $3`,
	`SELECT o.*, c.name FROM orders o JOIN customers c ON c.id = o.customer_id WHERE o.id = $1`,
	`SELECT count(*), sum(total) FROM orders WHERE created_at BETWEEN $1 AND $2`,
	`SELECT state, count($1) FROM orders WHERE created_at > now() - interval $2 GROUP BY state`,
	`SELECT * FROM items WHERE order_id = $1 AND line = $2`,
	`SELECT * FROM items WHERE order_id IN ($1 /*, ... */)`,
	`SELECT * FROM products WHERE id = $1`,
	`SELECT * FROM products WHERE price < $1 AND sku <> $2 ORDER BY price LIMIT $3`,
	`SELECT date_trunc($1, created_at), sum(CASE WHEN state = $2 THEN $3 ELSE $4 END)
	  FROM orders WHERE created_at >= $5 GROUP BY 1`,
	`SELECT data FROM sessions WHERE key = $1 AND expires > $2`,
	`INSERT INTO customers (email, name, country) VALUES ($1, $2, $3) RETURNING id`,
	`INSERT INTO orders (customer_id, state, total, created_at) VALUES ($1, $2, $3, $4)`,
	`INSERT INTO items (order_id, line, product_id, quantity) VALUES ($1, $2, $3, $4), ($5, $6, $7, $8)`,
	`INSERT INTO products VALUES ($1, $2, $3, $4)`,
	`INSERT INTO sessions (key, data, expires) VALUES ($1, $2, $3) ON CONFLICT (key) DO UPDATE SET data = excluded.data,
	  expires = $4`,
	`UPDATE orders SET state = $1 WHERE id = $2`,
	`UPDATE products SET stock = stock - $1 WHERE id = $2`,
	`DELETE FROM sessions WHERE expires < $1`,
	`SELECT o.id FROM orders o JOIN customers c ON c.id = o.customer_id JOIN items i ON i.order_id = o.id
		WHERE c.email = $1 AND i.product_id = $2 AND o.state = $3`,
	`SELECT id FROM orders WHERE created_at > now() - interval '6 hours'`,
	`SELECT key FROM sessions WHERE expires < now() + interval $1`,
	`SELECT settings->>$1 FROM customers WHERE id = $2`,
}

func TestCastToAParameterTypeDoesNotTruncate(t *testing.T) {
	t.Parallel()
	server, o := plain(t)
	conn, err := o.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	for oid, column := range map[uint32]string{pgtype.BPCharOID: "character(3)", pgtype.BitOID: "bit(3)", pgtype.VarcharOID: "character varying(3)"} {
		typ, err := (&load{known: map[uint32]*paramType{}}).typeOf(t.Context(), conn.PgConn(), oid)
		if err != nil {
			t.Fatal(err)
		}
		name := typ.name
		if got := server.Query(t, "postgres", "SELECT ('101'::"+column+"::"+name+")::text")[0][0]; got != "101" || unsized(column) != name {
			t.Errorf("%s: 101 becomes %s as %s, want 101 as %s", column, got, name, unsized(column))
		}
	}
}

func TestLastCallOfATransactionIncludesTheCommit(t *testing.T) {
	t.Parallel()
	server, o := plain(t)
	server.Exec(t, "postgres", `CREATE TABLE a (id int); CREATE TABLE b (id int);
		CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.2); RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER t AFTER INSERT ON a DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION slow()`)
	o.Statements = []Statement{{Text: "INSERT INTO a VALUES ($1)", Rate: 10},
		{Text: "INSERT INTO b VALUES ($1)", Rate: 10}}
	o.Groups, o.Duration = []Group{{Statements: []int{0, 1}, Rate: 10}}, time.Second
	r, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range r.Statements {
		if slow := s.P50 >= 190*time.Millisecond; s.Index == 1 && !slow || s.Calls == 0 {
			t.Errorf("%s: %d calls, p50 %v; want the commit's 200 ms in the last statement", s.Text, s.Calls, s.P50)
		}
	}
}

func TestLoadFindsRowsAndSatisfiesConstraints(t *testing.T) {
	t.Parallel()
	server, o := shop(t)
	for _, text := range texts {
		o.Statements = append(o.Statements, Statement{Text: text, Rate: 40})
	}

	o.Statements = append(o.Statements, Statement{Text: "BEGIN", Rate: 100},
		Statement{Text: "SELECT pg_advisory_lock($1)", Rate: 40},
		Statement{Text: "SELECT * FROM pg_catalog.pg_try_advisory_lock_shared($1, $2)", Rate: 40},
		Statement{Text: "SELECT pg_advisory_unlock_all()", Rate: 40},
		Statement{Text: "SELECT * FROM missing", Rate: 1},
		Statement{Text: "SELECT * FROM orders WHERE", Rate: 1})
	o.Groups = []Group{{Statements: []int{4, 18, 19}, Rate: 5}}
	o.Duration, o.Horizon = 600*time.Millisecond, time.Now().AddDate(0, 0, 30)
	var told Progress
	o.Progress = func(p Progress) { told = p }
	r, err := Run(context.Background(), o)
	if err != nil {
		t.Fatal(err)
	}

	if want := float64(len(texts)) * 40 * 0.6; float64(r.Intended) < want*0.8 || float64(r.Intended) > want*1.2 {
		t.Errorf("%d calls were due, want about %v", r.Intended, want)
	}
	if r.Calls != r.Intended || r.Dropped+r.Unfinished+r.Errors > 0 {
		t.Errorf("%d of %d calls, %d dropped, %d unfinished, %d errors; want all to succeed",
			r.Calls, r.Intended, r.Dropped, r.Unfinished, r.Errors)
	}

	for _, s := range r.Statements {
		t.Logf("%3d calls %5d rows p95 %v %v %v %s\n%s", s.Calls, s.Rows, s.P95, s.Errors, s.Guessed, s.Text, s.Plan)
		if s.Rows == 0 || s.Rows > 600*s.Calls || s.Plan == "" || s.P95 < s.P50 || s.P50 == 0 {
			t.Errorf("result = %+v, want 1 to 600 rows per call, a plan and latencies", s)
		}
	}

	if len(r.Skipped) != 6 || r.Server.WAL == 0 || r.Server.Hits == 0 || r.Server.CPU <= 0 || told.Elapsed == 0 {
		t.Errorf("skipped = %+v, server = %+v, progress = %+v; want 6 statements and nonzero figures",
			r.Skipped, r.Server, told)
	}
	t.Logf("%+v", r.Server)
	pacetest.Eventually(t, "the load's sessions have ended", func() bool {
		return len(server.Query(t, "postgres", "SELECT FROM pg_stat_activity WHERE application_name LIKE 'foreshadow load %'")) == 0
	})
}

func TestGuardRefusesServersThatCouldBeThePrimary(t *testing.T) {
	t.Parallel()
	server, o := plain(t)
	server.Exec(t, "postgres", "CREATE TABLE sessions AS SELECT 1 AS id")
	o.Statements, o.Duration = []Statement{{Text: "DELETE FROM sessions", Rate: 1000}}, time.Second
	identifier := server.Query(t, "postgres", "SELECT system_identifier FROM pg_control_system()")[0][0]
	for name, g := range map[string]Guard{
		"the primary":         {SocketDir: server.SocketDir(), Primary: identifier},
		"another process":     {SocketDir: server.SocketDir(), Primary: identifier, Postmaster: os.Getpid()},
		"unknown primary":     {SocketDir: server.SocketDir(), Postmaster: server.PID()},
		"another socket":      {SocketDir: server.SocketDir() + "2", Primary: "1"},
		"no socket directory": {Primary: "1"},
	} {
		o.Guard = g
		if _, err := Run(context.Background(), o); !errors.Is(err, ErrNotAnInstance) {
			t.Errorf("Run with %s: %v, want ErrNotAnInstance", name, err)
		}
		if _, err := FindHeadroom(context.Background(), o, Search{}); !errors.Is(err, ErrNotAnInstance) {
			t.Errorf("FindHeadroom with %s: %v, want ErrNotAnInstance", name, err)
		}
	}

	o.Guard = Guard{SocketDir: server.SocketDir(), Primary: "1"}
	o.Connect = func(ctx context.Context) (*pgx.Conn, error) { return overTCP(ctx, t, server) }
	if _, err := Run(context.Background(), o); !errors.Is(err, ErrNotAnInstance) {
		t.Errorf("TCP: %v, want ErrNotAnInstance", err)
	}
	if rows := server.Query(t, "postgres", "SELECT count(*) FROM sessions")[0][0]; rows != "1" {
		t.Errorf("rows after the refused loads = %s, want 1", rows)
	}

	// The primary may have been made of the same template.
	own := Guard{SocketDir: server.SocketDir(), Primary: identifier, Postmaster: server.PID()}
	conn, err := (Options{Guard: own}).connect(t.Context(), plainConnect(server), "")
	if err != nil {
		t.Fatal("the instance itself is refused:", err)
	}
	_ = conn.Close(context.Background())
}

// overTCP connects to a server through a relay on the loopback interface.
func overTCP(ctx context.Context, t *testing.T, server *pgtest.Server) (*pgx.Conn, error) {
	relay, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	go func() {
		defer relay.Close()
		in, err := relay.Accept()
		if err != nil {
			return
		}
		out, err := net.Dial("unix", filepath.Join(server.SocketDir(), fmt.Sprintf(".s.PGSQL.%d", server.Port())))
		if err != nil {
			t.Error(err)
			return
		}
		go func() { io.Copy(out, in); out.Close() }()
		io.Copy(in, out)
		in.Close()
	}()

	cfg, err := pgx.ParseConfig(server.DSN(postgres.Superuser, "postgres"))
	if err != nil {
		return nil, err
	}
	cfg.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", relay.Addr().String())
	}
	return pgx.ConnectConfig(ctx, cfg)
}

func TestCancelEndsWaitingStatementsAndSessions(t *testing.T) {
	t.Parallel()
	server, o := plain(t)
	o.Statements, o.Duration = []Statement{{Text: "SELECT pg_sleep(3600)", Rate: 100}}, time.Hour
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	watcher := server.Conn(t, "postgres")
	o.Progress = func(Progress) {
		sleeping, err := watcher.Exec(t.Context(), "SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
		if err == nil && sleeping.RowsAffected() > 0 {
			cancel()
		}
	}

	pacetest.Returns(t, "Run", func() {
		r, err := Run(ctx, o)
		if !errors.Is(err, context.Canceled) || r == nil || r.Calls != 0 || r.Unfinished == 0 {
			t.Errorf("Run = %+v, %v; want only unfinished calls and Canceled", r, err)
		}
	})
	pacetest.Eventually(t, "the load's sessions have ended", func() bool {
		return len(server.Query(t, "postgres", "SELECT FROM pg_stat_activity WHERE query LIKE '%3600)'")) == 0
	})
}

func TestSchemaChangeFailsAPreparedStatementOncePerSession(t *testing.T) {
	t.Parallel()
	server, o := plain(t)
	server.Exec(t, "postgres", "CREATE TABLE notes AS SELECT 1 AS id; CREATE ROLE app LOGIN; GRANT SELECT ON notes TO app")
	o.Connect = func(ctx context.Context) (*pgx.Conn, error) {
		return pgx.Connect(ctx, server.DSN("app", "postgres"))
	}
	o.Statements, o.Duration = []Statement{{Text: "SELECT * FROM notes WHERE id = $1", Rate: 300}}, time.Minute

	// A change has no effect before the first session has prepared the statement, so it is repeated if necessary.
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	changes := 0
	o.Progress = func(Progress) {
		if strings.Contains(server.LogTail(100), "cached plan must not change result type") {
			cancel()
			return
		}
		changes++
		server.Exec(t, "postgres", fmt.Sprintf("ALTER TABLE notes ADD COLUMN added%d text", changes))
	}
	r, err := Run(ctx, o)
	if err != nil && !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if s := r.Statements[0]; r.Errors == 0 || r.Errors > int64(changes*o.Connections) || r.Errors != s.Errors["0A000"] ||
		s.Rows != s.Calls-r.Errors {
		t.Errorf("result = %+v, want SQLSTATE 0A000 at least once, at most once per session, and rows otherwise", s)
	}
}

// The search finds the factor at which a lock is the limit: it is held for 20 ms in each call,
// so 50 calls a second is the most.
func TestHeadroomFindsTheLimitOfALock(t *testing.T) {
	t.Parallel()
	_, o := plain(t)
	o.Statements = []Statement{{Text: "SELECT count(*) FROM pg_class", Rate: 5},
		{Text: "SELECT pg_sleep(0.02) FROM (SELECT pg_advisory_xact_lock(7) OFFSET 0) l", Rate: 10}}
	o.Duration, o.Factor = 500*time.Millisecond, 2
	h, err := FindHeadroom(context.Background(), o, Search{Goal: Goal{Below: 150 * time.Millisecond}, Precision: 2.1})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range h.Steps {
		t.Logf("%.2f: %+v %+v", s.Factor, s.Breach, s.Report.Server)
	}
	if h.Factor < 0.5 || h.Factor > 8 || h.Broke == nil || h.Broke.Index != 1 {
		t.Errorf("headroom = %v, breach = %+v; want 0.5 to 8, limited by the locking statement", h.Factor, h.Broke)
	}
	last := h.Steps[len(h.Steps)-1].Report
	if len(last.Server.Locks) == 0 || last.Server.Locks[0].Kind != "advisory" {
		t.Errorf("awaited locks = %+v, want the advisory lock first", last.Server.Locks)
	}
}

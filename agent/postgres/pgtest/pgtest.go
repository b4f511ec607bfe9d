// Package pgtest starts real PostgreSQL servers for tests; only tests may import it. Each call starts a separate
// server, so that tests can run in parallel. If PostgreSQL is not installed, the test fails instead of being skipped.
package pgtest

import (
	"context"
	_ "embed"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/sql/quote"

	"github.com/jackc/pgx/v5"
)

// stepTimeout bounds every step. It is long to allow for a loaded machine.
const stepTimeout = 5 * time.Minute

// Null is how Query shows NULL.
const Null = "NULL"

// Server is a running server that is destroyed at the test's end.
type Server struct {
	*postgres.Server
	mu   sync.Mutex
	idle map[string]*pgx.Conn // by database
}

// Start runs a new server with fsync off, logical decoding on and pg_stat_statements loaded. settings of the form
// name=value override these defaults.
func Start(t testing.TB, settings ...string) *Server {
	t.Helper()
	return StartWith(t, postgres.Options{Settings: defaults(t, settings)})
}

// Open runs a server with the settings of Start in an existing data directory.
func Open(t testing.TB, dir string, settings ...string) *Server {
	t.Helper()
	s, err := postgres.Open(postgres.Options{Dir: dir, Settings: defaults(t, settings)})
	if err != nil {
		t.Fatal(err)
	}
	return start(t, s)
}

func defaults(t testing.TB, settings []string) map[string]string {
	t.Helper()
	all := map[string]string{
		"fsync": "off", "full_page_writes": "off",
		"wal_level": "logical", "max_connections": "60", "shared_buffers": "32MB",
		"max_wal_senders": "10", "max_replication_slots": "10",
		"shared_preload_libraries": "pg_stat_statements", "jit": "off",
	}
	for _, kv := range settings {
		name, value, ok := strings.Cut(kv, "=")
		if !ok {
			t.Fatalf("setting %q is not name=value", kv)
		}
		all[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	return all
}

// Major returns the major version of the servers that Start runs.
func Major(t testing.TB) int {
	t.Helper()
	dir, err := postgres.FindBinDir()
	if err != nil {
		t.Fatal(err)
	}
	major, err := postgres.Major(dir)
	if err != nil {
		t.Fatal(err)
	}
	return major
}

// StartWith runs a new server with exactly these options. If Dir is empty, a temporary directory is used.
func StartWith(t testing.TB, o postgres.Options) *Server {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	if o.Dir == "" {
		o.Dir = filepath.Join(Dir(t), "data")
	}
	s, err := postgres.Create(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	return start(t, s)
}

func start(t testing.TB, s *postgres.Server) *Server {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
		defer cancel()
		if t.Failed() {
			t.Logf("log of PostgreSQL: %s", s.LogTail(20))
		}
		if err := s.Destroy(ctx); err != nil {
			t.Errorf("destroy server: %v", err)
		}
	})
	if err := s.Start(ctx); err != nil {
		t.Fatal(err)
	}
	return &Server{Server: s, idle: map[string]*pgx.Conn{}}
}

// Dir returns a temporary directory that PostgreSQL's OS user can enter, unlike t.TempDir when root runs the test.
func Dir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "fstest-")
	if err == nil {
		err = os.Chmod(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Errorf("remove test directory: %v", err)
		}
	})
	return dir
}

// Restart stops the server as an administrator would and starts it again.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	if err := s.Stop(ctx, true); err != nil {
		t.Fatal(err)
	}
	if err := s.Start(ctx); err != nil {
		t.Fatal(err)
	}
}

// Conn returns a superuser connection that is closed when the test ends.
func (s *Server) Conn(t testing.TB, db string) *pgx.Conn {
	t.Helper()
	conn := s.connect(t, db)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

func (s *Server) connect(t testing.TB, db string) *pgx.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, s.DSN(postgres.Superuser, db))
	if err != nil {
		t.Fatalf("connect to %q: %v", db, err)
	}
	return conn
}

// CreateDatabase creates an empty database.
func (s *Server) CreateDatabase(t testing.TB, name string) {
	t.Helper()
	sql := "CREATE DATABASE " + quote.Ident(name)
	if s.Version() >= 15 {
		sql += " STRATEGY file_copy" // faster than wal_log
	}
	s.Exec(t, "postgres", sql)
}

// Exec runs SQL as Query does; several statements are allowed when there are no arguments.
func (s *Server) Exec(t testing.TB, db, sql string, args ...any) {
	t.Helper()
	s.Query(t, db, sql, args...)
}

// Query returns the rows of the last statement in text format. It reuses a reset session, because tests poll often and
// a new session costs more than most queries.
func (s *Server) Query(t testing.TB, db, sql string, args ...any) [][]string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	alone := needsFreshSession.MatchString(sql)
	if alone {
		s.closeIdle(ctx)
	}
	conn := s.idleOrNew(ctx, t, db)
	out := query(ctx, t, conn, sql, args)
	if alone || !clean(ctx, conn, sql) || !s.keepIdle(conn, db) {
		_ = conn.Close(ctx)
	}
	return out
}

func (s *Server) idleOrNew(ctx context.Context, t testing.TB, db string) *pgx.Conn {
	t.Helper()
	s.mu.Lock()
	conn := s.idle[db]
	delete(s.idle, db)
	s.mu.Unlock()
	if conn != nil {
		if conn.Ping(ctx) == nil {
			return conn
		}
		_ = conn.Close(ctx) // the server was restarted
	}
	return s.connect(t, db)
}

// needsFreshSession matches statements that affect only new sessions or that other sessions would block.
var needsFreshSession = regexp.MustCompile(`(?i)\b(DATABASE|SYSTEM|ROLE|EXTENSION|pg_reload_conf|pg_replication_origin\w*)\b`)

func (s *Server) keepIdle(conn *pgx.Conn, db string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.idle[db] != nil {
		return false
	}
	s.idle[db] = conn
	return true
}

func (s *Server) closeIdle(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for db, conn := range s.idle {
		_ = conn.Close(ctx)
		delete(s.idle, db)
	}
}

// clean resets a session and reports whether it can be reused. A session flushes its statistics when it ends or on
// request, and PostgreSQL 14 cannot request it.
func clean(ctx context.Context, conn *pgx.Conn, sql string) bool {
	if conn.PgConn().TxStatus() != 'I' {
		return false
	}
	if strings.HasPrefix(sql, "SELECT ") && !strings.Contains(sql, ";") {
		return true
	}
	_, err := conn.Exec(ctx, "DISCARD ALL")
	if err == nil {
		_, err = conn.Exec(ctx, "SELECT pg_stat_force_next_flush()", pgx.QueryExecModeSimpleProtocol)
	}
	return err == nil
}

func query(ctx context.Context, t testing.TB, conn *pgx.Conn, sql string, args []any) [][]string {
	t.Helper()
	var out [][]string
	if len(args) == 0 {
		results, err := conn.PgConn().Exec(ctx, sql).ReadAll()
		if err != nil {
			t.Fatalf("%v in: %s", err, sql)
		}
		if len(results) > 0 {
			for _, row := range results[len(results)-1].Rows {
				out = append(out, texts(row))
			}
		}
		return out
	}

	rows, err := conn.Query(ctx, sql, append([]any{pgx.QueryResultFormats{pgx.TextFormatCode}}, args...)...)
	if err != nil {
		t.Fatalf("%v in: %s", err, sql)
	}
	defer rows.Close()

	for rows.Next() {
		out = append(out, texts(rows.RawValues()))
	}
	if err := rows.Err(); err != nil {
		t.Fatalf("%v in: %s", err, sql)
	}
	return out
}

func texts(row [][]byte) []string {
	out := make([]string, len(row))
	for i, v := range row {
		out[i] = string(v)
		if v == nil {
			out[i] = Null
		}
	}
	return out
}

// Traps is SQL that creates functions and operators that fail if the agent runs them. The agent must run only
// PostgreSQL's built-in ones.
//
//go:embed traps.sql
var Traps string

// Unplannable creates the tables indexed, analyzed and checked, on which the agent's sessions cannot plan a query.
//
//go:embed unplannable.sql
var Unplannable string

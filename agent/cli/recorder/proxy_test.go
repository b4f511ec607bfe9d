package recorder

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/pgtest"
)

var typesLine = regexp.MustCompile(`-- foreshadow: types .*\n`)

// throughProxy runs a client, and returns the recording.
func throughProxy(t testing.TB, dsn string, client func(*pgx.Conn)) *recording {
	t.Helper()
	p := &proxy{recorded: newRecording()}
	p.serveClient(t, dsn, client)
	return p.recorded
}

func (p *proxy) serveClient(t testing.TB, dsn string, client func(*pgx.Conn)) {
	t.Helper()
	database, err := findDatabase(dsn, nil)
	if err != nil {
		t.Fatal(err)
	}
	p.database = database
	listener, address, err := p.listen(pgtest.Dir(t))
	if err != nil {
		t.Fatal(err)
	}

	ctx, stop := context.WithCancel(t.Context())
	var server sync.WaitGroup
	server.Go(func() { p.serve(ctx, listener) })
	defer server.Wait()
	defer stop()

	conn, err := pgx.Connect(ctx, conninfo.With(dsn, "host", address.Host, "port", address.Port))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	client(conn)
}

func TestStatementsDoNotWaitForTheRecording(t *testing.T) {
	t.Parallel()
	dsn := pgtest.Start(t).DSN(postgres.Superuser, "postgres")
	p := &proxy{recorded: newRecording()}
	resume := make(chan struct{})

	p.serveClient(t, dsn, func(conn *pgx.Conn) {
		p.backlog.add(func() { <-resume })
		defer close(resume)
		for _, sql := range []string{"TABLE pg_am", "TABLE pg_cast"} {
			if _, err := conn.Exec(t.Context(), sql); err != nil {
				t.Error(err)
			}
		}
		if got := len(p.recorded.entries); got != 0 {
			t.Errorf("got %d statements while the backlog is blocked, want none", got)
		}
	})
	if got, want := textOf(t, p.recorded), "\nTABLE pg_am;\n\nTABLE pg_cast;\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestProxyRecordsCompletedStatements(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	server.Exec(t, "postgres", "CREATE TABLE t AS SELECT generate_series(1, 6) AS id")
	dsn := server.DSN(postgres.Superuser, "postgres")
	ctx := t.Context()

	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			recorded := throughProxy(t, conninfo.With(dsn, "default_query_exec_mode", mode), func(conn *pgx.Conn) {
				conn.Exec(ctx, "SELECT missing FROM t WHERE id = $1", 1)
				conn.Exec(ctx, "SELECT id FROM t WHERE id > $1", 0)

				var batch pgx.Batch
				for id := range 6 {
					batch.Queue("UPDATE t SET id = id WHERE id = $1 AND false", id)
				}
				batch.Queue("SELECT id / 0 FROM t")
				batch.Queue("SELECT id AS skipped FROM t")
				conn.SendBatch(ctx, &batch).Close()

				conn.CopyFrom(ctx, pgx.Identifier{"t"}, []string{"id"}, pgx.CopyFromRows(nil))
				conn.Exec(ctx, "SELECT length($1::text)", "secret")
			})

			const want = "\nSELECT id FROM t WHERE id > $1;\n\nSELECT length($1::text);\n\n" +
				"-- foreshadow: repeated for each row of: SELECT id FROM t WHERE id > $1\n" +
				"UPDATE t SET id = id WHERE id = $1 AND false;\n"
			if got := typesLine.ReplaceAllString(textOf(t, recorded), ""); got != want { // some modes declare types
				t.Errorf("got:%s\nwant:%s", got, want)
			}
		})
	}

	huge := strings.Repeat("x", 2*maxStatementBytes)
	for _, c := range []struct {
		name    string
		client  func(*pgconn.PgConn)
		want    string
		tooLong int
	}{
		{name: "pipeline", want: "\n-- foreshadow: types bigint, unknown, text[]\nSELECT $1, $2, $3;\n\nTABLE t;\n",
			client: func(conn *pgconn.PgConn) {
				pipeline := conn.StartPipeline(ctx)
				pipeline.SendQueryParams("TABLE missing", nil, nil, nil, nil)
				pipeline.SendQueryParams("TABLE pg_am", nil, nil, nil, nil)
				pipeline.SendPipelineSync()
				for _, oid := range []uint32{21, 20, 23} {
					pipeline.SendQueryParams("SELECT $1, $2, $3", make([][]byte, 3), []uint32{oid, 0, 1009}, nil, nil)
				}
				pipeline.SendPrepare("unused", "TABLE pg_class", nil)
				pipeline.SendQueryParams("", nil, nil, nil, nil)
				pipeline.SendQueryParams("TABLE t", nil, nil, nil, nil)
				pipeline.Sync()
				pipeline.Close()
			}},
		{name: "migrations", want: "\nTABLE m;\n\nTABLE t;\n", client: func(conn *pgconn.PgConn) {
			for _, script := range []string{
				"BEGIN; CREATE TABLE m (a int); CREATE TABLE alembic_version (); DELETE FROM m; TABLE t; COMMIT",
				"BEGIN; UPDATE m SET a = a; INSERT INTO alembic_version DEFAULT VALUES; COMMIT",
				"BEGIN; ALTER TABLE m ADD b int; TABLE m; ROLLBACK", "TABLE t",
			} {
				conn.Exec(ctx, script).Close()
			}
		}},
		{name: "script", want: "\n-- foreshadow: types integer\nSELECT id FROM t WHERE id = $1;\n\nTABLE t;\n",
			client: func(conn *pgconn.PgConn) {
				conn.Exec(ctx, "PREPARE p (int) AS SELECT id FROM t WHERE id = $1;; EXECUTE p(1); TABLE missing; TABLE pg_am").Close()
				conn.Exec(ctx, "DEALLOCATE p; PREPARE p AS TABLE t; EXECUTE p").Close()
			}},
		{name: "backslash escapes", want: "\nSELECT $1;\n", client: func(conn *pgconn.PgConn) {
			conn.Exec(ctx, "SET standard_conforming_strings = off").Close()
			conn.Exec(ctx, `SELECT 'a\' secret'`).Close()
		}},
		{name: "client stops writing", want: "\nSELECT pg_sleep($1);\n", client: func(conn *pgconn.PgConn) {
			results := conn.Exec(ctx, "SELECT pg_sleep('0.1')")
			closeWrite(conn.Conn())
			results.Close()
		}},
		{name: "huge messages", want: "\nSELECT length($1);\n", tooLong: 2, client: func(conn *pgconn.PgConn) {
			conn.Exec(ctx, "SELECT '"+huge+"'").Close()
			conn.ExecParams(ctx, "SELECT '"+huge+"'", nil, nil, nil, nil).Close()
			conn.ExecParams(ctx, "SELECT length($1)", [][]byte{[]byte(huge)}, nil, nil, nil).Close()
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			recorded := throughProxy(t, dsn, func(conn *pgx.Conn) { c.client(conn.PgConn()) })
			if got := textOf(t, recorded); got != c.want || recorded.tooLong != c.tooLong {
				t.Errorf("got %d long statements and:%s\nwant %d and:%s", recorded.tooLong, got, c.tooLong, c.want)
			}
		})
	}
}

// libpq sends Sync both before and after the data of an extended COPY, and the server answers only the second.
func TestSyncDuringCopyIsIgnored(t *testing.T) {
	t.Parallel()
	s := newSession(newRecording(), "")
	s.handleResponse(readyForQuery, nil)
	for _, kind := range []byte{executeMessage, syncMessage, copyDone, syncMessage} {
		s.requests.add(kind, nil)
	}
	s.requests.add(queryMessage, []byte("TABLE t\x00"))
	for _, kind := range []byte{commandComplete, readyForQuery, commandComplete, readyForQuery} {
		s.handleResponse(kind, nil)
	}

	if got, want := textOf(t, s.recorded), "\nTABLE t;\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// BenchmarkRoundTrip measures the worst case, a client that only waits for trivial statements.
func BenchmarkRoundTrip(b *testing.B) {
	dsn := pgtest.Start(b).DSN(postgres.Superuser, "postgres")
	run := func(b *testing.B, conn *pgx.Conn) {
		for i := 0; b.Loop(); i++ {
			if _, err := conn.Exec(b.Context(), fmt.Sprint("SELECT relname FROM pg_class WHERE oid = ", i)); err != nil {
				b.Fatal(err)
			}
		}
	}

	b.Run("direct", func(b *testing.B) {
		conn, err := pgx.Connect(b.Context(), dsn)
		if err != nil {
			b.Fatal(err)
		}
		defer conn.Close(b.Context())
		run(b, conn)
	})
	b.Run("recorded", func(b *testing.B) { throughProxy(b, dsn, func(conn *pgx.Conn) { run(b, conn) }) })
}

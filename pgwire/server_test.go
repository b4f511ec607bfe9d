package pgwire_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/agent/postgres"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/pgwire"
	"foreshadow/pgwire/auth"
	"foreshadow/pgwire/wiretest"
)

// dsn returns a connection string for psql and pgx.
func dsn(s *pgwire.Server, more string) string {
	host, port, _ := net.SplitHostPort(s.Addr().String())
	return "host=" + host + " port=" + port + " user=alice password='" + password + "' dbname=shop " + more
}

// psql runs the real psql.
func psql(t *testing.T, conninfo string, args ...string) (string, error) {
	t.Helper()
	bin, err := postgres.FindBinDir()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(bin, "psql"), append([]string{"-X", "-At", conninfo}, args...)...)
	cmd.Env = append(os.Environ(), "PGCONNECT_TIMEOUT=20")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestPsqlConnectsInEveryTLSMode(t *testing.T) {
	t.Parallel()
	s, engine := serve(t, nil)
	for _, c := range []struct {
		options string
		bound   bool
	}{
		{"sslmode=require", true},
		{"sslmode=require channel_binding=require", true},
		{"sslmode=require channel_binding=disable", false},
		{"sslmode=disable", false},
	} {
		out, err := psql(t, dsn(s, c.options), "-c", "rows 3", "-c", "copy 1")
		if err != nil || out != "1\n2\n3\nline 1\n" {
			t.Errorf("%s: %v: %s, want 3 rows and a line of COPY", c.options, err, out)
		}
		if engine.LastStartup().ChannelBound != c.bound {
			t.Errorf("%s: channel bound is %v, want %v", c.options, !c.bound, c.bound)
		}
	}
	if p := engine.LastStartup().Params["application_name"]; p != "psql" {
		t.Errorf("application_name is %q, want psql", p)
	}
}

func TestPsqlShowsWhyItIsRefused(t *testing.T) {
	t.Parallel()
	s, _ := serve(t, func(o *pgwire.Options) { o.AllowPlain = false })
	for _, c := range []struct{ conninfo, want string }{
		{strings.Replace(dsn(s, "sslmode=require"), password, "wrong", 1), `password authentication failed for user "alice"`},
		{strings.Replace(dsn(s, "sslmode=require"), "alice", "mallory", 1), `password authentication failed for user "mallory"`},
		{strings.Replace(dsn(s, "sslmode=require"), "shop", "missing", 1), `database "missing" does not exist`},
		{dsn(s, "sslmode=disable"), "connections without TLS are not allowed"},
	} {
		out, err := psql(t, c.conninfo, "-c", "rows 1")
		if err == nil || !strings.Contains(out, c.want) {
			t.Errorf("got %v, %s; want %s", err, out, c.want)
		}
	}
}

func TestPsqlShowsErrorPositions(t *testing.T) {
	t.Parallel()
	s, _ := serve(t, nil)
	out, _ := psql(t, dsn(s, "sslmode=require"), "-c", "rows 1; bad")
	if !strings.Contains(out, "LINE 1: rows 1; bad\n                ^") {
		t.Errorf("psql output:\n%s\nwant a caret under the second statement", out)
	}
}

// pgxConn connects with pgx.
func pgxConn(t testing.TB, conninfo string) *pgx.Conn {
	t.Helper()
	config, err := pgx.ParseConfig(conninfo)
	if err != nil {
		t.Fatal(err)
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeCacheStatement
	c, err := pgx.ConnectConfig(context.Background(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

func TestPgxWorksWithExtendedProtocolAndBinaryResults(t *testing.T) {
	t.Parallel()
	s, engine := serve(t, nil)
	for _, options := range []string{"sslmode=require channel_binding=require", "sslmode=disable"} {
		c := pgxConn(t, dsn(s, options))
		for range 7 {
			rows, err := c.Query(context.Background(), "rows 5")
			if err != nil {
				t.Fatal(err)
			}
			got, err := pgx.CollectRows(rows, pgx.RowTo[int32])
			if err != nil || len(got) != 5 || got[4] != 5 {
				t.Fatalf("%s: rows = %v, %v, want 1 to 5", options, got, err)
			}
		}

		var number, word string
		if err := c.QueryRow(context.Background(), "param 23 25", 42, "hello").Scan(&number, &word); err != nil || number != "42" || word != "hello" {
			t.Errorf("parameters came back as %q, %q: %v, want 42 and hello", number, word, err)
		}
		_, err := c.Exec(context.Background(), "error 22012 3 division by zero")
		var pe *pgconn.PgError
		if !errors.As(err, &pe) || pe.Code != "22012" || pe.Position != 3 || pe.Hint != "the hint" {
			t.Errorf("error = %#v, want SQLSTATE 22012 at position 3 with its hint", err)
		}
	}
	if !engine.Startups[0].ChannelBound || engine.Startups[1].ChannelBound {
		t.Error("want channel binding in the first connection only")
	}
}

func TestDirectTLSRequiresALPN(t *testing.T) {
	t.Parallel()
	s, _ := serve(t, nil)
	for _, names := range [][]string{{"postgresql"}, nil} {
		tc := tls.Client(dial(t, s), &tls.Config{InsecureSkipVerify: true, NextProtos: names})
		_, err := wiretest.NewClient(tc).Start(wiretest.Login{Params: map[string]string{"user": "alice"}, Password: password})
		if (err == nil) != (names != nil) {
			t.Errorf("with ALPN %v: %v", names, err)
		}
	}
}

func TestCancelRequestInterruptsStatement(t *testing.T) {
	t.Parallel()
	s, _ := serve(t, nil)
	for _, mode := range []string{"sslmode=require", "sslmode=disable"} {
		c := pgxConn(t, dsn(s, mode)).PgConn()
		result := make(chan error, 1)
		go func() { result <- c.Exec(context.Background(), "wait").Close() }()

		pacetest.Eventually(t, "the statement is canceled", func() bool {
			if err := c.CancelRequest(context.Background()); err != nil {
				t.Fatal(err)
			}
			return len(result) > 0
		})
		err := <-result
		if pe, ok := errors.AsType[*pgconn.PgError](err); !ok || pe.Code != "57014" {
			t.Errorf("%s: error = %v, want SQLSTATE 57014", mode, err)
		}
	}
}

func TestCancelBetweenStatementsAffectsOnlyPendingWork(t *testing.T) {
	t.Parallel()
	s, engine := serve(t, nil)
	c := pgxConn(t, dsn(s, "sslmode=disable")).PgConn()
	engine.Call = func() {
		if err := c.CancelRequest(context.Background()); err != nil { // which returns when the server has seen it
			t.Error(err)
		}
	}

	pipeline := &pgconn.Batch{}
	pipeline.ExecParams("call", nil, nil, nil, nil)
	pipeline.ExecParams("wait", nil, nil, nil, nil)
	var pe *pgconn.PgError
	if err := c.Exec(t.Context(), "call; wait").Close(); !errors.As(err, &pe) || pe.Code != "57014" {
		t.Errorf("in a query string: %v, want SQLSTATE 57014", err)
	}

	if err := c.ExecBatch(t.Context(), pipeline).Close(); !errors.As(err, &pe) || pe.Code != "57014" {
		t.Errorf("in a pipeline: %v, want SQLSTATE 57014", err)
	}
	_ = c.Exec(t.Context(), "call").Close() // it may end in either way
	result := make(chan error, 1)
	go func() { result <- c.Exec(context.Background(), "wait").Close() }()
	awaitWaitingStatements(t, engine, 1)
	engine.Call()
	if err := <-result; !errors.As(err, &pe) || pe.Code != "57014" {
		t.Errorf("the next query: %v, want SQLSTATE 57014", err)
	}
}

// A killed client sends no cancel request.
func TestDisconnectCancelsRunningStatement(t *testing.T) {
	t.Parallel()
	s, engine := serve(t, nil)
	bin, err := postgres.FindBinDir()
	if err != nil {
		t.Fatal(err)
	}
	for _, mode := range []string{"sslmode=require", "sslmode=disable"} {
		client := exec.Command(filepath.Join(bin, "psql"), "-X", dsn(s, mode), "-c", "wait")
		if err := client.Start(); err != nil {
			t.Fatal(err)
		}
		awaitWaitingStatements(t, engine, 1)
		if err := client.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = client.Wait()
		awaitWaitingStatements(t, engine, 0)
	}
}

func awaitWaitingStatements(t *testing.T, engine *pgwire.ScriptedEngine, want int64) {
	t.Helper()
	pacetest.Eventually(t, fmt.Sprint(want, " statements wait"), func() bool { return engine.Waiting.Load() == want })
}

func TestStalledStartupTimesOut(t *testing.T) {
	t.Parallel()
	s, _ := serve(t, func(o *pgwire.Options) { o.StartupTimeout = 100 * time.Millisecond })
	for _, sent := range []string{"", "\x00\x00\x00\x20\x00\x03", "\x00\x00\x00\x08\x04\xd2\x16\x2f"} {
		nc := dial(t, s)
		_ = nc.SetDeadline(time.Now().Add(10 * time.Second))
		if _, err := io.WriteString(nc, sent); err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, nc); err != nil {
			t.Errorf("after %q: %v", sent, err)
		}
	}
}

func TestShutdownDrainsAndThenCancelsConnections(t *testing.T) {
	t.Parallel()
	engine := &pgwire.ScriptedEngine{Verifiers: map[string]string{"alice": auth.VerifierWith(password, []byte("0123456789abcdef"), 64)}}
	stopped := make(chan error, 1)
	s, err := pgwire.New(pgwire.Options{Addr: "127.0.0.1:0", AllowPlain: true, Handler: engine, Log: testLog(t), DrainTimeout: 200 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(context.Background())
	go func() { stopped <- s.Run(ctx) }()
	idle, busy := connect(t, s), connect(t, s)
	busy.Frontend.Send(&pgproto3.Query{String: "notice started; wait"})
	if err := busy.Frontend.Flush(); err != nil {
		t.Fatal(err)
	}
	cancel()
	all := func(pgproto3.BackendMessage) (bool, error) { return false, nil }
	got, err := idle.Read(all)
	if !errors.Is(err, io.EOF) || len(got) != 1 || !strings.Contains(got[0], "FATAL 57P01") {
		t.Errorf("the idle connection got %v %v, want FATAL 57P01 and EOF", got, err)
	}

	if err := <-stopped; err != nil {
		t.Error(err)
	}
	got, err = busy.Read(all)
	if text := strings.Join(got, "\n"); !errors.Is(err, io.EOF) || !strings.Contains(text, "57P01") {
		t.Errorf("the busy connection got %v %v, want 57P01 and EOF", got, err)
	}
	if n := engine.Live.Load(); n != 0 {
		t.Errorf("%d sessions, statements and portals were not closed", n)
	}
}

func TestEndedSessionClosesConnectionWithOneError(t *testing.T) {
	t.Parallel()
	s, _ := serve(t, nil)
	for _, sent := range [][]pgproto3.FrontendMessage{
		{&pgproto3.Query{String: "end 57P05 too idle; rows 1"}},
		{&pgproto3.Parse{Query: "end 57P05 too idle"}, &pgproto3.Bind{}, &pgproto3.Execute{}, &pgproto3.Sync{}},
	} {
		c := connect(t, s)
		for _, m := range sent {
			c.Frontend.Send(m)
		}
		if err := c.Frontend.Flush(); err != nil {
			t.Fatal(err)
		}
		got, err := c.Read(func(pgproto3.BackendMessage) (bool, error) { return false, nil })
		if text := strings.Join(got, "\n"); !errors.Is(err, io.EOF) || strings.Count(text, "Error") != 1 ||
			!strings.HasSuffix(text, `ErrorResponse FATAL 57P05 "too idle"`) {
			t.Errorf("messages = %v, %v, want one FATAL 57P05 and EOF", got, err)
		}
	}
}

func TestPanicEndsOnlyItsConnection(t *testing.T) {
	t.Parallel()
	s, engine := serve(t, func(o *pgwire.Options) { o.Log = nil })
	c := connect(t, s)
	c.Frontend.Send(&pgproto3.Query{String: "panic"})
	if err := c.Frontend.Flush(); err != nil {
		t.Fatal(err)
	}
	got, err := c.Read(func(pgproto3.BackendMessage) (bool, error) { return false, nil })
	if !errors.Is(err, io.EOF) || !strings.Contains(strings.Join(got, ""), "FATAL XX000") {
		t.Errorf("messages = %v, %v, want FATAL XX000 and EOF", got, err)
	}
	ask(t, connect(t, s), "rows 1")
	pacetest.Eventually(t, "the session is closed", func() bool { return engine.Live.Load() == 1 })
}

func TestUnixSocketNeedsNoTLSAndReplacesOnlyStaleSockets(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "pw")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s, engine := serve(t, func(o *pgwire.Options) { o.Addr, o.TLS, o.AllowPlain = dir, nil, false })
	out, err := psql(t, "host="+dir+" port=5432 user=alice dbname=shop password='"+password+"'", "-c", "rows 2")
	if err != nil || out != "1\n2\n" {
		t.Errorf("psql: %v, output = %q, want 2 rows", err, out)
	}
	if remote := engine.LastStartup().Remote; remote != "local" {
		t.Errorf("remote is %q, want local", remote)
	}
	if _, err := pgwire.New(pgwire.Options{Addr: dir, Handler: engine}); err == nil {
		t.Error("a socket in use was taken over")
	}
	_ = s
}

package e2e

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

func TestWaitingReleaseTestShowsItsPositionAndLosesItsRightWithTheGrant(t *testing.T) {
	t.Parallel()
	d := startDev(t, "", "--init", "testdata/ci.setup.sql")
	d.decide(t, "CREATE PREDICTIVE INSTANCE weekly")
	d.decide(t, "GRANT TEST ON PREDICTIVE INSTANCE weekly TO analyst")

	notices := make(chan string, 10)
	connect := func(login string) *pgx.Conn {
		config, err := pgx.ParseConfig("host=127.0.0.1 dbname=shop default_query_exec_mode=simple_protocol user=" + login +
			" port=" + d.port + " passfile=" + filepath.Join(d.dir, "pgpass"))
		if err != nil {
			t.Fatal(err)
		}
		config.OnNotice = func(_ *pgconn.PgConn, notice *pgconn.Notice) { notices <- notice.Message }
		conn, err := pgx.ConnectConfig(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close(context.Background()) })
		return conn
	}

	running := connect("alice")
	if _, err := running.Exec(t.Context(), "START TEST RELEASE ON weekly"); err != nil {
		t.Fatal(err)
	}
	waiting := connect("analyst")
	result := make(chan error, 1)
	go func() {
		_, err := waiting.Exec(t.Context(), "TEST RELEASE 'ALTER TABLE orders ADD note text' ON weekly")
		result <- err
	}()
	select {
	case notice := <-notices:
		if !strings.HasSuffix(notice, "position in the queue: 1") {
			t.Errorf("notice = %q, want position 1", notice)
		}
	case err := <-result:
		t.Fatalf("the second test ended with %v, want it to wait", err)
	}

	d.decide(t, "REVOKE TEST ON PREDICTIVE INSTANCE weekly FROM analyst")
	running.Close(t.Context())
	if err := <-result; err == nil || !strings.Contains(err.Error(), "SQLSTATE 42501") {
		t.Errorf("after its grant was revoked, the waiting test got %v, want SQLSTATE 42501", err)
	}
}

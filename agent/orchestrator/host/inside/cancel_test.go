package inside_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/sqlerr"
)

func TestCancelReachesAProxiedSession(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	s := &inside.Server{Config: func(role, database string) (*pgx.ConnConfig, error) {
		return pgx.ParseConfig(pg.DSN(role, database))
	}}
	client, err := s.Dial(t.Context(), "postgres", "postgres", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Conn.Close()

	wire := pgproto3.NewFrontend(client.Conn, client.Conn)
	wire.Send(&pgproto3.Query{String: "SELECT pg_sleep(60)"})
	if err := wire.Flush(); err != nil {
		t.Fatal(err)
	}
	pacetest.Eventually(t, "the statement sleeps", func() bool {
		return len(pg.Query(t, "postgres", "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'")) > 0
	})

	client.Cancel()
	for {
		msg, err := wire.Receive()
		if e, ok := msg.(*pgproto3.ErrorResponse); ok && e.Code == sqlerr.QueryCanceled {
			return
		}
		if _, ended := msg.(*pgproto3.ReadyForQuery); ended || err != nil {
			t.Fatalf("the statement was not canceled, error %v", err)
		}
	}
}

package switchover

import (
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// console answers as PgBouncer's does, which knows only the simple protocol.
type console struct {
	net.Listener
	mu     sync.Mutex
	paused bool
	heard  []string
}

func startConsole(t *testing.T) *console {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &console{Listener: l}
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { c.serve(conn) })
		}
	})
	t.Cleanup(func() { _ = l.Close(); serving.Wait() })
	return c
}

func (c *console) dsn() string {
	host, port, _ := net.SplitHostPort(c.Addr().String())
	return "host=" + host + " port=" + port + " user=admin dbname=pgbouncer sslmode=disable"
}

func (c *console) serve(conn net.Conn) {
	defer conn.Close()
	b := pgproto3.NewBackend(conn, conn)
	if _, err := b.ReceiveStartupMessage(); err != nil {
		return
	}
	b.Send(&pgproto3.AuthenticationOk{})
	for {
		b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		if b.Flush() != nil {
			return
		}
		m, err := b.Receive()
		if err != nil {
			return
		}
		q, ok := m.(*pgproto3.Query)
		if !ok {
			return
		}

		c.mu.Lock()
		c.heard = append(c.heard, q.String)
		if want := q.String == "RESUME"; c.paused == want {
			c.paused = !want
			b.Send(&pgproto3.CommandComplete{CommandTag: []byte(q.String)})
		} else {
			b.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: "08P01", Message: "already suspended/paused"})
		}
		c.mu.Unlock()
	}
}

func TestPoolerResumesAfterSwitchoverAndRollback(t *testing.T) {
	t.Parallel()
	c := startConsole(t)
	p := start(t, func(o *Options) { o.Pooler = c.dsn() })
	w := p.write(1)
	if _, err := p.execute(); err != nil {
		t.Fatal(err)
	}
	p.waitForReplication()
	w.stop()
	p.wantNoLostWrites(w)
	r := p.request(nil)
	p.at("stop", func() { loseConnections(p) })
	if _, err := p.switcher.Execute(t.Context(), r); err == nil {
		t.Error("the switchover succeeded without a connection to the primary, want an error")
	}
	if !slices.Equal(c.heard, strings.Fields("PAUSE RESUME PAUSE RESUME")) || c.paused {
		t.Errorf("PgBouncer received %q, want PAUSE and RESUME twice", c.heard)
	}
}

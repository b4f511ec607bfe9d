package pgwire_test

import (
	"encoding/binary"
	"errors"
	"io"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/cluster/pace/pacetest"
	"foreshadow/pgwire"
	"foreshadow/pgwire/wiretest"
)

func TestConnectionsBeyondTheLimitAreRefused(t *testing.T) {
	t.Parallel()
	const n = 100
	s, _ := serve(t, func(o *pgwire.Options) { o.MaxConnections = n })
	var all sync.WaitGroup
	clients := make([]*wiretest.Client, n)
	for i := range n {
		nc := dial(t, s)
		all.Go(func() {
			c := wiretest.NewClient(nc)
			if _, err := c.Start(wiretest.Login{Params: map[string]string{"user": "alice"}, Password: password}); err != nil {
				t.Errorf("connection %d: %v", i, err)
				return
			}
			clients[i] = c
			if got := ask(t, c, "rows 100"); got[len(got)-2] != "CommandComplete SELECT 100" {
				t.Errorf("connection %d: %v, want SELECT 100", i, got)
			}
		})
	}

	all.Wait()
	got, err := wiretest.NewClient(dial(t, s)).Start(wiretest.Login{Params: map[string]string{"user": "alice"}, Password: password})
	if !errors.Is(err, io.EOF) || len(got) != 1 || !strings.Contains(got[0], "53300") {
		t.Errorf("connection beyond the limit got %v, %v, want SQLSTATE 53300 and EOF", got, err)
	}
	_ = clients[0].Conn.Close()
	pacetest.Eventually(t, "a connection slot is free", func() bool { return s.Connections() < n })
	connect(t, s)
}

// reserving reserves connection slots for one login.
type reserving struct {
	pgwire.Handler
	login string
}

func (r reserving) Reserved(user string) bool { return user == r.login }

func TestReservedLoginConnectsToAFullServer(t *testing.T) {
	t.Parallel()
	places := func(login string) *pgwire.Server {
		s, _ := serve(t, func(o *pgwire.Options) { o.MaxConnections, o.Handler = 1, reserving{o.Handler, login} })
		connect(t, s)
		return s
	}

	s := places("alice")
	for range 4 { // who has only given a name takes none
		c := wiretest.NewClient(dial(t, s))
		c.Frontend.Send(&pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersionNumber,
			Parameters: map[string]string{"user": "alice"}})
		if err := c.Frontend.Flush(); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Frontend.Receive(); err != nil { // the question for a password
			t.Fatal(err)
		}
	}

	connect(t, s)
	got, err := wiretest.NewClient(dial(t, places("bob"))).Start(wiretest.Login{Params: map[string]string{"user": "alice"}, Password: password})
	if !errors.Is(err, io.EOF) || len(got) == 0 || !strings.Contains(got[len(got)-1], "53300") {
		t.Errorf("login without a reserved slot got %v, %v, want SQLSTATE 53300 and EOF", got, err)
	}
}

// ask runs a simple query.
func ask(t testing.TB, c *wiretest.Client, query string) []string {
	t.Helper()
	c.Frontend.Send(&pgproto3.Query{String: query})
	if err := c.Frontend.Flush(); err != nil {
		t.Error(err)
		return nil
	}
	got, err := c.Read(func(m pgproto3.BackendMessage) (bool, error) {
		_, ready := m.(*pgproto3.ReadyForQuery)
		return ready, nil
	})
	if err != nil {
		t.Errorf("%s: %v", query, err)
	}
	return got
}

// The client requests 200 MB, and reads nothing for a while.
func TestSlowReaderDoesNotGrowServerMemory(t *testing.T) {
	s, _ := serve(t, nil)
	before := heap()
	c := connect(t, s)
	c.Frontend.Send(&pgproto3.Query{String: "wide 200000 1000"})
	if err := c.Frontend.Flush(); err != nil {
		t.Fatal(err)
	}

	peak, total := uint64(0), 0
	buf := make([]byte, 1<<16)
	for total < 200_000_000 {
		n, err := c.Conn.Read(buf)
		if err != nil {
			t.Fatal(err)
		}
		if total/20_000_000 != (total+n)/20_000_000 {
			peak = max(peak, heap())
		}
		total += n
	}
	if grown := int64(peak) - int64(before); grown > 8<<20 {
		t.Errorf("the heap grew by %d bytes, want at most 8 MiB", grown)
	}
}

func heap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

func TestClaimedMessageLengthIsNotAllocated(t *testing.T) {
	s, _ := serve(t, nil)
	before := heap()
	for range 20 {
		c := connect(t, s)
		head := binary.BigEndian.AppendUint32([]byte{'Q'}, 16<<20) // allowed, but only the head is sent
		if _, err := c.Conn.Write(head); err != nil {
			t.Fatal(err)
		}
	}

	if grown := int64(heap()) - int64(before); grown > 8<<20 {
		t.Errorf("the heap grew by %d bytes, want at most 8 MiB", grown)
	}
	for _, length := range []uint32{1 << 30, 0xffffffff, 3, 0, 17 << 20} {
		c := connect(t, s)
		if _, err := c.Conn.Write(binary.BigEndian.AppendUint32([]byte{'Q'}, length)); err != nil {
			t.Fatal(err)
		}
		got, err := c.Read(func(pgproto3.BackendMessage) (bool, error) { return false, nil })
		if !errors.Is(err, io.EOF) || len(got) != 1 || !strings.HasPrefix(got[0], "ErrorResponse FATAL 08P01") {
			t.Errorf("length %d: %v %v, want FATAL 08P01 and EOF", length, got, err)
		}
	}
}

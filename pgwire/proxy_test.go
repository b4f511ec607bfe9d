package pgwire_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/pgwire/wiretest"
	"foreshadow/sql/session"
)

// proxySession is on an instance.
type proxySession struct {
	session.Session
	proxy *session.Proxy
}

func (p *proxySession) Proxy() *session.Proxy { return p.proxy }
func (p *proxySession) Close() error          { return p.proxy.Conn.Close() }

func TestProxyForwardsMessagesAfterStartup(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	sess := &proxySession{proxy: &session.Proxy{Conn: near, Start: []byte("S\x00\x00\x00\x08a\x00b\x00Z\x00\x00\x00\x05I"), Cancel: func() {}}}
	s, engine := serve(t, nil)
	engine.Open = func(context.Context, session.Startup) (session.Session, error) { return sess, nil }
	c := wiretest.NewClient(dial(t, s))
	got, err := c.Start(wiretest.Login{Params: map[string]string{"user": "alice"}, Password: password})
	if err != nil || strings.Join(got[len(got)-3:], ", ") != "BackendKeyData (key of 4 bytes), ParameterStatus a=b, ReadyForQuery I" {
		t.Fatalf("startup = %v, %v, want it to end with the key, a=b and ReadyForQuery", got, err)
	}

	server := make(chan string, 1)
	go func() {
		buf := make([]byte, 64)
		n, _ := far.Read(buf)
		server <- string(buf[:n])
		_, _ = far.Write([]byte("I\x00\x00\x00\x04Z\x00\x00\x00\x05I"))
		_ = far.Close()
	}()

	if got := ask(t, c, "anything"); len(got) != 2 {
		t.Errorf("response = %v, want the other server's 2 messages", got)
	}
	if q := <-server; !strings.Contains(q, "anything") {
		t.Errorf("the server got %q, want the client's query", q)
	}
	if _, err := c.Read(func(pgproto3.BackendMessage) (bool, error) { return false, nil }); !errors.Is(err, io.EOF) {
		t.Errorf("read after the server has closed = %v, want EOF", err)
	}
}

func TestCancelRequestReachesProxiedSession(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	defer func() { _ = far.Close() }()

	cancelled := make(chan struct{})
	sess := &proxySession{proxy: &session.Proxy{Conn: near, Start: []byte("Z\x00\x00\x00\x05I"), Cancel: func() { close(cancelled) }}}
	s, engine := serve(t, nil)
	engine.Open = func(context.Context, session.Startup) (session.Session, error) { return sess, nil }
	c := wiretest.NewClient(dial(t, s))
	if _, err := c.Start(wiretest.Login{Minor: 2, Params: map[string]string{"user": "alice"}, Password: password}); err != nil {
		t.Fatal(err)
	}

	request, err := (&pgproto3.CancelRequest{ProcessID: c.Key.ProcessID, SecretKey: c.Key.SecretKey}).Encode(nil)
	if err != nil {
		t.Fatal(err)
	}
	binary.BigEndian.PutUint32(request, uint32(len(request)))
	nc := dial(t, s)
	if _, err := nc.Write(request); err != nil {
		t.Fatal(err)
	}
	select {
	case <-cancelled:
	case <-time.After(10 * time.Second):
		t.Error("timed out waiting for the session to be canceled")
	}
}

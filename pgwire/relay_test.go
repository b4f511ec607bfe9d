package pgwire_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/pgwire"
	"foreshadow/sql/sqlerr"
)

// relayTo returns a relay over TCP to a function like ServeRelayed.
func relayTo(t *testing.T, serve func(via string, header []byte, stream net.Conn)) pgwire.Relay {
	var streams sync.WaitGroup
	t.Cleanup(streams.Wait)
	return func(_ context.Context, _ string, header []byte) net.Conn {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Error(err)
			return nil
		}
		streams.Go(func() {
			defer listener.Close()
			if stream, err := listener.Accept(); err == nil {
				defer stream.Close()
				serve("observer", header, stream)
			}
		})
		stream, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Error(errors.Join(err, listener.Close()))
		}
		return stream
	}
}

func TestRelayedSessionRunsOnTheOtherServer(t *testing.T) {
	t.Parallel()
	owner, engine := serve(t, nil)
	pgxConn(t, dsn(owner, "")) // the owner is running
	observer, _ := serve(t, func(o *pgwire.Options) { o.Relay = relayTo(t, owner.ServeRelayed) })

	out, err := psql(t, dsn(observer, "sslmode=require channel_binding=require"), "-c", "rows 1")
	if got := engine.LastStartup(); err != nil || got.Via != "observer" || !got.ChannelBound {
		t.Fatalf("startup = %+v, want a relayed session with channel binding: %v: %s", got, err, out)
	}
	wrong := strings.Replace(dsn(observer, "sslmode=require"), password, "wrong", 1)
	if out, _ := psql(t, wrong, "-c", "rows 1"); !strings.Contains(out, "password authentication failed") {
		t.Errorf("with a wrong password, got %q, want a refusal", out)
	}

	c := pgxConn(t, dsn(observer, "sslmode=require")).PgConn()
	if got, want := engine.LastStartup().Remote, c.Conn().LocalAddr().String(); got != want {
		t.Errorf("client address = %s, want %s", got, want)
	}
	result := make(chan error, 1)
	go func() { result <- c.Exec(context.Background(), "wait").Close() }()
	awaitWaitingStatements(t, engine, 1)
	if err := c.CancelRequest(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got, ok := errors.AsType[*pgconn.PgError](<-result); !ok || got.Code != sqlerr.QueryCanceled {
		t.Errorf("after a cancel request, got %v, want %s", got, sqlerr.QueryCanceled)
	}

	// A client that disappears cancels its statement.
	if _, err := c.Conn().Write([]byte("Q\x00\x00\x00\x09wait\x00")); err != nil {
		t.Fatal(err)
	}
	awaitWaitingStatements(t, engine, 1)
	_ = c.Conn().Close()
	awaitWaitingStatements(t, engine, 0)
}

func TestSessionStaysLocalIfRelayIsDeclined(t *testing.T) {
	t.Parallel()
	unwanted := func(string, []byte, net.Conn) { t.Error("the session was relayed against the client's wish") }
	for parameter, other := range map[string]func(string, []byte, net.Conn){
		"foreshadow.relay=off":              unwanted,
		"options='-c foreshadow.relay=off'": unwanted,
		"":                                  func(string, []byte, net.Conn) {}, // like an earlier release
	} {
		s, engine := serve(t, func(o *pgwire.Options) { o.Relay = relayTo(t, other) })
		c := pgxConn(t, dsn(s, parameter))
		if got, want := engine.LastStartup().PID, c.PgConn().PID(); got != want {
			t.Errorf("with %q, the local session is %d, want %d", parameter, got, want)
		}
	}
}

func TestRelayedCertificateNeedsTheOwnersAuthority(t *testing.T) {
	t.Parallel()
	shared, observersOnly := newAuthority(t), newAuthority(t)
	trust := func(o *pgwire.Options) {
		o.TLS.ClientCAs, o.TLS.ClientAuth = x509.NewCertPool(), tls.VerifyClientCertIfGiven
		o.TLS.ClientCAs.AddCert(shared.cert)
		o.Handler = certified{o.Handler, true}
	}
	owner, _ := serve(t, trust)
	pgxConn(t, dsn(owner, shared.client(t, "alice@shop"))) // the owner is running
	observer, _ := serve(t, func(o *pgwire.Options) {
		trust(o)
		o.TLS.ClientCAs.AddCert(observersOnly.cert)
		o.Relay = relayTo(t, owner.ServeRelayed)
	})

	for issuer, want := range map[*authority]bool{shared: true, observersOnly: false} {
		if out, err := psql(t, dsn(observer, issuer.client(t, "alice@shop")), "-c", "rows 1"); (err == nil) != want {
			t.Errorf("admitted = %v, want %v: %s", err == nil, want, out)
		}
	}
}

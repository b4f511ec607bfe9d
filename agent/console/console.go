// Package console is the read-only web interface for limits, tables, requests, instances, risk and the audit log. It
// runs only its own fixed queries, in an engine session of the signed-in login, and has no other source of data. It
// must never approve, propose or change anything.
package console

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"golang.org/x/net/netutil"

	"foreshadow/sql/session"
)

// Authenticator authenticates logins and opens sessions, as for wire protocol clients.
type Authenticator interface {
	// SignIn checks a password. Failures are delayed and audited. On success it returns the result of PasswordVerifier.
	SignIn(ctx context.Context, user, password, remote string) (verifier string, err error)
	// PasswordVerifier returns a string that changes with the login's password, or "" if a password alone is not sufficient.
	PasswordVerifier(ctx context.Context, user string) (verifier string, err error)
	Connect(ctx context.Context, s session.Startup) (session.Session, error)
}

// Options configures New. TLS is used on all addresses except loopback. Databases lists the readable databases, the
// main one first.
type Options struct {
	Addr          string
	TLS           *tls.Config
	Authenticator Authenticator
	Databases     func() []string
	Log           *slog.Logger
}

// MaxPages limits how many pages render concurrently, each in its own session.
const MaxPages = 8

// maxClients limits open connections. Further ones wait to be accepted.
const maxClients = 100

type Server struct {
	o        Options
	listener net.Listener
	loopback bool
	visits   visits
	pages    chan struct{} // semaphore for rendering pages
	http     *http.Server
}

// New listens on the address.
func New(o Options) (*Server, error) {
	listener, err := net.Listen("tcp", o.Addr)
	if err != nil {
		return nil, fmt.Errorf("listen for browsers: %w", err)
	}
	addr, _ := listener.Addr().(*net.TCPAddr)
	s := &Server{o: o, listener: listener, loopback: addr.IP.IsLoopback(), pages: make(chan struct{}, MaxPages)}
	if !s.loopback && o.TLS == nil {
		return nil, errors.Join(errors.New("the console needs TLS on a non-loopback address"), listener.Close())
	}
	s.listener = netutil.LimitListener(listener, maxClients)
	s.http = &http.Server{Handler: s.handler(), ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 20 * time.Second,
		WriteTimeout: pageTimeout + 20*time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10,
		ErrorLog: slog.NewLogLogger(o.Log.Handler(), slog.LevelDebug)}
	if !s.loopback {
		s.http.TLSConfig = o.TLS.Clone()
		s.http.TLSConfig.NextProtos = nil              // drop the wire protocol's ALPN names
		s.http.TLSConfig.ClientAuth = tls.NoClientCert // browsers would prompt for a certificate
	}
	return s, nil
}

// URL returns the address for a browser on this host.
func (s *Server) URL() string {
	if s.loopback {
		return "http://" + s.listener.Addr().String() + "/"
	}
	return "https://" + s.listener.Addr().String() + "/"
}

// Run serves until ctx is canceled, which also cancels running queries.
func (s *Server) Run(ctx context.Context) error {
	s.http.BaseContext = func(net.Listener) context.Context { return ctx }
	stopped := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(stopped)
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		if s.http.Shutdown(last) != nil {
			_ = s.http.Close()
		}
	})
	s.o.Log.Info("console listening", "url", s.URL())
	serve := s.http.Serve
	if !s.loopback {
		serve = func(l net.Listener) error { return s.http.ServeTLS(l, "", "") }
	}
	err := serve(s.listener)
	if stop() {
		return fmt.Errorf("serve browsers: %w", err)
	}
	<-stopped
	return nil
}

// Close stops listening. It is safe to call after Run.
func (s *Server) Close() error {
	if err := s.listener.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("close the console: %w", err)
	}
	return nil
}

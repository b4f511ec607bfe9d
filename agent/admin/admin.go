// Package admin serves health checks and metrics over HTTP. It must never expose data from a source database, and
// liveness must not depend on the primary or on a Raft leader.
package admin

import (
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Options configures New. Ready reports whether clients can be served, and if not, why.
type Options struct {
	Addr     string
	Registry *prometheus.Registry
	Ready    func() (bool, string)
	Log      *slog.Logger
}

// Server serves HTTP from New until Close.
type Server struct {
	listener net.Listener
	http     *http.Server
	ended    chan struct{}
}

// New starts the server. Profiles expose process internals, so they are served only on a loopback address.
func New(o Options) (*Server, error) {
	listener, err := net.Listen("tcp", o.Addr)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(o.Registry, promhttp.HandlerOpts{}))

	// Kubernetes delays the PostgreSQL container until its sidecar has started, so this probe must not wait for
	// PostgreSQL or for readiness.
	mux.HandleFunc("GET /startupz", func(w http.ResponseWriter, _ *http.Request) { answer(w, true, "started") })
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { answer(w, true, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		ready, why := o.Ready()
		answer(w, ready, why)
	})
	if addr, ok := listener.Addr().(*net.TCPAddr); ok && addr.IP.IsLoopback() {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	}

	s := &Server{listener: listener, http: &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second},
		ended: make(chan struct{})}
	o.Log.Info("admin listening", "addr", listener.Addr().String())
	go func() {
		defer close(s.ended)
		if err := s.http.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			o.Log.Error("the health and metrics server has stopped", "error", err)
		}
	}()
	return s, nil
}

func answer(w http.ResponseWriter, ok bool, text string) {
	if !ok {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, _ = w.Write([]byte(text + "\n"))
}

// Close closes all connections and waits for the server to stop.
func (s *Server) Close() error {
	err := s.http.Close()
	<-s.ended
	return err
}

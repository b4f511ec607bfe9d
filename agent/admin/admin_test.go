package admin

import (
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestEndpointsReportReadinessAndMetrics(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "foreshadow_test_value_count"}))
	why := "copying"
	s, err := New(Options{Addr: "127.0.0.1:0", Registry: registry, Ready: func() (bool, string) { return why == "ok", why }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}

	get := func(path string) (int, string) {
		t.Helper()
		r, err := http.Get("http://" + s.Addr().String() + path)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		body, _ := io.ReadAll(r.Body)
		return r.StatusCode, string(body)
	}

	for _, path := range []string{"/startupz", "/livez"} {
		if code, body := get(path); code != 200 {
			t.Errorf("%s while not ready: %d %q, want status 200", path, code, body)
		}
	}
	if code, body := get("/readyz"); code != 503 || body != "copying\n" {
		t.Errorf("/readyz during the copy = %d %q, want 503 and the reason", code, body)
	}
	why = "ok"
	if code, _ := get("/readyz"); code != 200 {
		t.Errorf("/readyz = %d, want 200", code)
	}

	if _, body := get("/metrics"); !strings.Contains(body, "foreshadow_test_value_count 0") {
		t.Errorf("metrics: %s, want the registered gauge", body)
	}
	if err := s.Close(); err != nil {
		t.Errorf("close: %v", err)
	}
	if r, err := http.Get("http://" + s.Addr().String() + "/livez"); err == nil {
		t.Errorf("/livez after Close = %s, want a connection error", r.Status)
		_ = r.Body.Close()
	}
}

// Addr returns the listen address.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

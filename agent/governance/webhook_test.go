package governance

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
)

// The message names the missing account. It is retried if the receiver is down or rate-limited, but not if it is
// rejected.
func TestWebhookRetriesAndLeaksNoSecret(t *testing.T) {
	t.Parallel()
	var bodies []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		bodies = append(bodies, string(b))
		switch {
		case len(bodies) < 4:
			w.WriteHeader(http.StatusServiceUnavailable)
		case len(bodies) < 8:
			w.WriteHeader(http.StatusTooManyRequests)
		case len(bodies) > 8:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer server.Close()

	w := Webhook{url: server.URL + "/token", log: slog.New(slog.DiscardHandler),
		backoff:    pace.Backoff{First: time.Millisecond, Max: time.Millisecond},
		retryLimit: 20 * time.Second}
	r := state.Request{ID: 7, Kind: state.CreateInstance, Phase: state.Pending, Proposer: "analyst",
		Target:    state.Target{Agent: "a1", Name: "<!channel> @all `x"},
		Statement: "CREATE ... 'secret'", Plan: `{"secret":1}`, Message: "secret",
		ExpiresAt: 1_800_000_000_000}
	if err := w.deliver(t.Context(), newNotice(r, "data_owner")); err != nil || len(bodies) != 8 {
		t.Fatalf("deliver: bodies = %q, error = %v, want 8 bodies", bodies, err)
	}

	var got requestNotice
	if err := json.Unmarshal([]byte(bodies[1]), &got); err != nil || got.ID != 7 || got.Missing != "data_owner" ||
		!strings.Contains(got.Text, "waits for `data_owner` until 2027-01-15") ||
		strings.Contains(got.Text, "<") || !strings.Contains(got.Text, "`&lt;!channel&gt; @all ˋx@a1`") ||
		strings.Contains(bodies[1], "secret") {
		t.Errorf("body = %s, %v, want request 7 waiting for data_owner, escaped and without secrets", bodies[1], err)
	}

	if err := w.deliver(t.Context(), newNotice(r, "")); err == nil || len(bodies) != 9 {
		t.Errorf("what is refused was sent %d times: %v", len(bodies)-8, err)
	}
	server.Close()
	w.retryLimit = 10 * time.Millisecond
	if err := w.deliver(t.Context(), newNotice(r, "")); err == nil || strings.Contains(err.Error(), "token") {
		t.Errorf("stopped server: error = %v, want an error without the URL", err)
	}
}

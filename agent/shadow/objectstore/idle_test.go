package objectstore

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"
)

func TestStalledResponseFailsButSlowOneSucceeds(t *testing.T) {
	t.Parallel()
	const most = 500 * time.Millisecond
	stalled := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for range 10 {
			_, _ = w.Write([]byte("x"))
			_ = http.NewResponseController(w).Flush()
			<-time.After(most / 5)
		}
		if r.URL.Path == "/stalls" {
			<-stalled
		}
	}))
	t.Cleanup(server.Close)
	t.Cleanup(func() { close(stalled) })

	client := http.Client{Transport: &http.Transport{DialContext: withIdleTimeout((&net.Dialer{}).DialContext, most)}}
	for path, want := range map[string]error{"/slow": nil, "/stalls": os.ErrDeadlineExceeded} {
		request, err := http.NewRequestWithContext(context.Background(), http.MethodGet, server.URL+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		if !errors.Is(err, want) || len(got) != 10 {
			t.Errorf("%s: %d bytes and %v, want %v", path, len(got), err, want)
		}
	}
}

package switchover

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// patroni answers as the REST API of Patroni 4 does, of a cluster with a leader, a replica and one that lags too much.
type patroni struct {
	mu      sync.Mutex
	leader  string
	drop    bool // ends the connection after it has switched, as one that restarts does
	slow    int  // how often the cluster is looked at until a switch is done
	next    string
	line    int // timeline
	refuses string
	state   string // of the replicas; streaming when empty
}

func (p *patroni) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch r.Method + " " + r.URL.Path {
	case "GET /cluster":
		if p.next != "" {
			if p.slow--; p.slow <= 0 {
				p.leader, p.next = p.next, ""
				p.line++
			}
		}
		var members []string
		for i, name := range []string{"pg1", "pg2", "pg3"} {
			role, status := "replica", cmp.Or(p.state, "streaming")
			if name == p.leader {
				role, status = "leader", "running"
			}
			members = append(members, fmt.Sprintf(`{"name": %q, "role": %q, "state": %q, "api_url": "http://10.0.0.%d:8008/patroni",
				"host": "10.0.0.%d", "port": 5432, "timeline": %d, "lag": 0}`, name, role, status, i+1, i+1, p.line))
		}
		fmt.Fprintf(w, `{"members": [%s], "scope": "shop"}`, strings.Join(members, ","))
	case "POST /switchover":
		var asked struct{ Leader, Candidate string }
		if err := json.NewDecoder(r.Body).Decode(&asked); err != nil || asked.Leader != p.leader {
			w.WriteHeader(http.StatusPreconditionFailed)
			fmt.Fprint(w, "leader name does not match")
			return
		}
		if p.refuses == asked.Candidate {
			w.WriteHeader(http.StatusPreconditionFailed)
			fmt.Fprint(w, "switchover is not possible: no good candidates have been found")
			return
		}

		if p.slow > 0 {
			p.next = asked.Candidate
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, "Switchover status unknown")
			return
		}
		p.leader = asked.Candidate
		p.line++
		if p.drop {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprintf(w, `Successfully switched over to "%s"`, asked.Candidate)
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

func TestPatroniSwitchesAndItsAnswersReachTheUser(t *testing.T) {
	t.Parallel()
	p := &patroni{leader: "pg1", refuses: "pg3", line: 3}
	server := httptest.NewServer(p)
	defer server.Close()

	s, err := New(Options{Dir: t.TempDir(), DSN: "host=" + t.TempDir(), Slots: func() []Slot { return nil },
		Ready:   func(string) []Item { return nil },
		Standby: func(string) (Standby, error) { return nil, nil }, Patroni: server.URL + "/"})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"next": `"next" is not a member of Patroni's cluster`, "pg1": `"pg1" is the leader already`} {
		if _, err := s.Plan(t.Context(), name, nil); sqlerr.From(err).Message != want {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
	if plan, err := s.Plan(t.Context(), "pg2", map[string]string{"limit": "5 minutes"}); err != nil || plan.Limit != "5m0s" {
		t.Errorf("the parameter limit: %q, %v; want 5m0s", plan.Limit, err)
	}

	request := func(name string) state.Request {
		plan, err := s.Plan(t.Context(), name, nil)
		if err != nil {
			t.Fatal(err)
		}
		return state.Request{ID: 1, Plan: plan.Text()}
	}
	if _, err := s.Execute(t.Context(), request("pg3")); err == nil || !strings.Contains(err.Error(), "no good candidates") {
		t.Errorf("a replica that Patroni refuses: %v, want Patroni's reason", err)
	}

	r := request("pg2")
	for range 2 { // the second time after a crash of the agent
		receipt, err := s.Execute(t.Context(), r)
		if err != nil || receipt != "Patroni made pg2 the primary" {
			t.Errorf("receipt = %q, %v; want pg2 as the primary", receipt, err)
		}
	}

	back := request("pg1")
	p.drop = true
	if receipt, err := s.Execute(t.Context(), back); err != nil {
		t.Errorf("receipt after a lost connection = %q, %v; want success", receipt, err)
	}
	p.drop = false
	again := request("pg2")
	p.slow = 3 // longer than Patroni itself waits
	if receipt, err := s.Execute(t.Context(), again); err != nil || receipt != "Patroni made pg2 the primary" {
		t.Errorf("a slow switch: %q, %v; want pg2 as the primary", receipt, err)
	}
	back.ID++
	if _, err := s.Execute(t.Context(), back); err == nil || !strings.Contains(err.Error(), "not the one for which") {
		t.Errorf("a switch that was approved for an earlier primary: %v, want a refusal", err)
	}
}

func TestPatroniNeedsCertificatesAndAStreamingReplica(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(&patroni{leader: "pg1", state: "running"})
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()

	file := func(text string) string {
		name := filepath.Join(t.TempDir(), "file.pem")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}

	cert, key := pgtest.Certificate(t)
	cert, key = file(cert), file(key)
	ca := file(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	s := &Switcher{o: Options{DSN: "host=" + t.TempDir(), Patroni: server.URL, Limit: stepTimeout}}
	for _, s.o.PatroniTLS = range []TLSFiles{{}, {CA: ca}, {Cert: cert, Key: key}, {CA: key}} {
		if _, err := s.Plan(t.Context(), "pg2", nil); err == nil {
			t.Errorf("connected with %+v, want an error", s.o.PatroniTLS)
		}
	}

	s.o.PatroniTLS = TLSFiles{CA: ca, Cert: cert, Key: key}
	plan, err := s.Plan(t.Context(), "pg2", nil)
	if sqlerr.Code(err) != sqlerr.ObjectNotInState || len(plan.Checked) == 0 || plan.Checked[0].OK {
		t.Fatalf("plan for a replica that does not stream: %+v, %v; want SQLSTATE 55000 and a failed check", plan, err)
	}
	if _, err := s.executeManaged(t.Context(), 1, plan); err == nil || !strings.Contains(err.Error(), "is not ready") {
		t.Errorf("switch to a replica that does not stream: %v, want a refusal", err)
	}
}

func TestPatroniOutcomeStaysUndecidedUntilLeaderChanges(t *testing.T) {
	t.Parallel()
	p := &patroni{leader: "pg1", line: 1, slow: 3}
	waiting, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.ServeHTTP(w, r)
		if r.Method == http.MethodPost {
			giveUp()
		}
	}))
	defer server.Close()
	o := Options{Dir: t.TempDir(), Patroni: server.URL, Log: slog.New(slog.DiscardHandler)}
	plan := Plan{Name: "pg2", From: "10.0.0.1:5432", Timeline: 1, Limit: "1m"}

	// The wait ends, Patroni cannot be read, and then the old leader is still running. Each attempt is a new process.
	for i, ctx := range []context.Context{waiting, waiting, t.Context(), t.Context()} {
		if _, err := (&Switcher{o: o}).executeManaged(ctx, 1, plan); !errors.Is(err, ErrUndecided) {
			t.Fatalf("attempt %d: error = %v, want ErrUndecided", i, err)
		}
	}
	if _, err := (&Switcher{o: o}).executeManaged(t.Context(), 1, plan); err != nil {
		t.Errorf("error after the promotion = %v, want none", err)
	}
}

func TestStoredRequestDoesNotWaitForSilentPatroni(t *testing.T) {
	t.Parallel()
	silent := httptest.NewUnstartedServer(nil)
	defer silent.Close()
	s := &Switcher{o: Options{Dir: t.TempDir(), Patroni: "http://" + silent.Listener.Addr().String()}}
	if err := os.WriteFile(filepath.Join(s.o.Dir, "requested-7-3"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := s.executeManaged(t.Context(), 7, Plan{Timeline: 3, Limit: "24h"}); !errors.Is(err, ErrUndecided) {
		t.Errorf("error = %v, want ErrUndecided", err)
	}
}

func TestPatroniCandidateMustBePromotable(t *testing.T) {
	t.Parallel()
	c := cluster{Members: []member{{Name: "other", Role: "sync_standby"}}}
	for fields, want := range map[string]bool{
		`{"lag": 4096, "tags": {"nofailover": false}}`: true,
		`{"lag": 4e10}`:                      false,
		`{"replay_lag": 4e10}`:               false,
		`{"tags": {"nofailover": true}}`:     false,
		`{"tags": {"failover_priority": 0}}`: false,
		`{"role": "replica"}`:                false,
	} {
		m := member{State: "streaming", Role: "sync_standby", Lag: 0.0}
		if err := json.Unmarshal([]byte(fields), &m); err != nil {
			t.Fatal(err)
		}
		if err := refuseUnready("", new(Switcher).checkCandidate(t.Context(), c, m)); (err == nil) != want {
			t.Errorf("%s: error = %v, want ready: %t", fields, err, want)
		}
	}
}

package switchover

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
)

// operator imitates the Kubernetes API with one Cluster. Its fields follow CloudNativePG's api/v1/cluster_types.go.
type operator struct {
	mu              sync.Mutex
	current, target string
	version         int
	changes         bool // the Cluster changes after every read
}

func (o *operator) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o.mu.Lock()
	defer o.mu.Unlock()

	const path = "/apis/postgresql.cnpg.io/v1/namespaces/prod/clusters/shop"
	switch r.Method + " " + r.URL.Path + " " + r.Header.Get("Content-Type") {
	case "GET " + path + " application/json":
		fmt.Fprintf(w, `{"metadata": {"resourceVersion": "%d"}, "status": {"currentPrimary": %q, "targetPrimary": %q, "timelineID": 1,
			"instanceNames": ["shop-1", "shop-2", "shop-3"], "instancesStatus": {"healthy": ["shop-1", "shop-2"], "failed": ["shop-3"]}}}`,
			o.version, o.current, o.target)
		o.current = o.target
		if o.changes {
			o.version++
		}
	case "PATCH " + path + "/status application/merge-patch+json":
		var patch map[string]map[string]string
		if err := json.NewDecoder(r.Body).Decode(&patch); err != nil || patch["metadata"]["resourceVersion"] != fmt.Sprint(o.version) {
			w.WriteHeader(http.StatusConflict)
			fmt.Fprint(w, `{"reason": "Conflict", "message": "the object has been modified"}`)
			return
		}
		o.target = patch["status"]["targetPrimary"]
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

func TestCloudNativePGSwitchesOnlyToAHealthyReplica(t *testing.T) {
	t.Parallel()
	o := &operator{current: "shop-1", target: "shop-1", changes: true}
	server := httptest.NewTLSServer(o)
	defer server.Close()

	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(kubeconfig, fmt.Appendf(nil, `{current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
clusters: [{name: c, cluster: {server: %q, insecure-skip-tls-verify: true}}], users: [{name: u, user: {token: t}}]}`, server.URL), 0o600); err != nil {
		t.Fatal(err)
	}

	p := &pair{t: t, primary: pgtest.StartDetached(t, 5432)}
	p.primary.Follow(t, 5433, "replica", "cluster_name=shop-2")
	s := &Switcher{o: Options{Dir: t.TempDir(),
		DSN: p.primary.DSN("postgres"), CloudNativePG: "prod/shop", Kubeconfig: kubeconfig, Limit: time.Minute}}
	for name, want := range map[string]string{"next": "not a member of CloudNativePG's", "shop-1": "leader already", "shop-3": "not healthy"} {
		if _, err := s.Plan(t.Context(), name, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}

	var plan Plan
	pacetest.Eventually(t, "the replica streams", func() bool {
		var err error
		plan, err = s.Plan(t.Context(), "shop-2", nil)
		return err == nil
	})
	if _, err := s.executeManaged(t.Context(), 1, plan); !errors.Is(err, ErrUndecided) ||
		!strings.Contains(err.Error(), "has been modified") {
		t.Errorf("a cluster that changed meanwhile: %v, want ErrUndecided with the conflict", err)
	}

	o.mu.Lock()
	o.changes = false
	o.mu.Unlock()
	for range 2 { // the second time after a crash of the agent
		if receipt, err := s.executeManaged(t.Context(), 1, plan); err != nil || receipt != "CloudNativePG made shop-2 the primary" {
			t.Errorf("receipt = %q, %v; want shop-2 as the primary", receipt, err)
		}
	}
}

package orchestrator_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/kubernetes"
	"foreshadow/agent/orchestrator/kubernetes/api"
	"foreshadow/agent/orchestrator/kubernetes/kubetest"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/sqlerr"
)

// newCluster is a real one, but for the tests of every change one in memory. left lists what it has of instances. The
// agent may do there what the manual says that it needs, while admin is who may do all.
func newCluster(t testing.TB) (admin, agent string, left func() []string) {
	t.Helper()
	if testing.Short() {
		m := kubetest.InMemory(t)
		return m.Kubeconfig, m.Kubeconfig, func() []string {
			return slices.DeleteFunc(m.Paths(), func(path string) bool { return strings.HasSuffix(path, "/endpointslices/kubernetes") })
		}
	}
	p := kubetest.Start(t)
	p.Apply(t, "/api/v1/namespaces/default", `{apiVersion: v1, kind: Namespace, metadata: {name: default,
		labels: {pod-security.kubernetes.io/enforce: restricted}}}`)
	p.Apply(t, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/clusters.postgresql.cnpg.io", clusterDefinition)
	return p.Kubeconfig, login(t, p), func() (all []string) {
		for _, kind := range []string{"api/v1 pods", "api/v1 secrets", "api/v1 persistentvolumeclaims", "apis/apps/v1 statefulsets",
			"apis/networking.k8s.io/v1 networkpolicies", "apis/postgresql.cnpg.io/v1 clusters"} {
			version, plural, _ := strings.Cut(kind, " ")
			_, found, err := p.Do(http.MethodGet, "/"+version+"/namespaces/default/"+plural, nil)
			if err != nil || strings.Contains(string(found), "foreshadow/instance") {
				all = append(all, fmt.Sprintf("%s %v", plural, err))
			}
		}
		return all
	}
}

// login makes an account with the roles of the manual, and gives its kubeconfig.
func login(t testing.TB, p *kubetest.ControlPlane) string {
	t.Helper()
	manual, err := os.ReadFile("../../docs/instances.md")
	if err != nil {
		t.Fatal(err)
	}
	const roles = "/apis/rbac.authorization.k8s.io/v1/namespaces/default/"
	for _, block := range strings.Split(string(manual), "```yaml\n")[1:] {
		block, _, _ = strings.Cut(block, "```")
		for role := range strings.SplitSeq(block, "---\n") {
			_, name, _ := strings.Cut(role, "{name: ")
			name, _, _ = strings.Cut(name, ",")
			p.Apply(t, roles+"roles/"+name, strings.Replace(role, "namespace: instances", "namespace: default", 1))
			p.Apply(t, roles+"rolebindings/"+name, `{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding,
				metadata: {name: `+name+`}, roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: `+name+`},
				subjects: [{kind: ServiceAccount, name: agent, namespace: default}]}`)
		}
	}
	const account = "/api/v1/namespaces/default/serviceaccounts/agent"
	p.Apply(t, account, `{apiVersion: v1, kind: ServiceAccount, metadata: {name: agent}}`)
	status, text, err := p.Do(http.MethodPost, account+"/token", []byte(`{"spec": {"expirationSeconds": 3600}}`))
	var made struct{ Status struct{ Token string } }
	if err = errors.Join(err, json.Unmarshal(text, &made)); err != nil || made.Status.Token == "" {
		t.Fatalf("make a token: %d %s %v", status, text, err)
	}
	own, err := os.ReadFile(p.Kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(path, []byte(strings.Replace(string(own), p.Token, made.Status.Token, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const agentImage = "foreshadow:test"

// inKubernetes lets instances run in a cluster of which the test's host is the only node.
func inKubernetes(t testing.TB, p *primary, admin, agent string, pods kubernetes.Options) func(o *orchestrator.Options) {
	t.Helper()
	node, err := api.New(admin)
	if err != nil {
		t.Fatal(err)
	}
	client, err := api.New(agent)
	if err != nil {
		t.Fatal(err)
	}
	pods.Client, pods.Agent, pods.Major = client, "test", p.Version()
	runPods(t, node, pgtest.Dir(t), p.BinDir(), p.Command)
	dir := filepath.Join(pgtest.Dir(t), "instances")
	return func(o *orchestrator.Options) {
		o.Dir, o.Backend = dir, "kubernetes"
		o.Kubernetes = func() (*kubernetes.Cluster, error) {
			return kubernetes.New(pods), nil
		}
	}
}

// TestKubernetes takes an instance through its life in a cluster: built, used, found again by the next agent, dropped.
func TestKubernetes(t *testing.T) {
	t.Parallel()
	p := small(t)
	admin, agent, left := newCluster(t)
	options := inKubernetes(t, p, admin, agent, kubernetes.Options{})
	o := newOrchestrator(t, p, options)
	c := build(t, o, "next_quarter", map[string]string{"max_size": "1GB"})
	if c.Kubernetes == nil || c.Kubernetes.Namespace != "default" || c.Kubernetes.Volume != 5<<28 {
		t.Errorf("people approve %+v", c.Kubernetes)
	}
	conn := enter(t, o, "next_quarter", "postgres")
	if got := query(t, conn, "SELECT count(*), current_setting('fsync'), (SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()) FROM children"); got[0] != "1700|on|t" {
		t.Errorf("it has %v", got)
	}
	if _, err := o.Copy(within(t), "next_quarter"); sqlerr.Code(err) != sqlerr.FeatureNotSupported {
		t.Errorf("a copy: %v", err)
	}
	if err := o.Close(); err != nil {
		t.Fatal(err)
	}
	o = newOrchestrator(t, p, options)
	if got := query(t, enter(t, o, "next_quarter", "foreshadow_approver"), "SELECT count(*) FROM children"); got[0] != "1700" {
		t.Errorf("the next agent finds %v", got)
	}
	if err := o.Drop(within(t), "next_quarter"); err != nil {
		t.Fatal(err)
	}
	if got := left(); len(got) > 0 {
		t.Errorf("left in the cluster: %s", strings.Join(got, ", "))
	}
}

// TestKubernetesCloudNativePG does the same where that operator runs the pods. Its role "postgres" stays a superuser, and the
// primary's is none.
func TestKubernetesCloudNativePG(t *testing.T) {
	t.Parallel()
	p := small(t)
	admin, agent, left := newCluster(t)
	operator, err := api.New(admin)
	if err != nil {
		t.Fatal(err)
	}
	in := api.Resource{Version: "discovery.k8s.io/v1", Plural: "endpointslices", Namespace: "default"}
	if err := operator.Apply(t.Context(), in, "kubernetes", api.Object{"apiVersion": in.Version, "kind": "EndpointSlice",
		"metadata": api.Object{"name": "kubernetes"}, "addressType": "IPv4", "ports": []api.Object{{"name": "https", "port": 6443}},
		"endpoints": []api.Object{{"addresses": []string{"192.0.2.7"}}}}); err != nil {
		t.Fatal(err)
	}
	runOperator(t, operator)
	elsewhere := inKubernetes(t, p, admin, agent, kubernetes.Options{})
	options := func(o *orchestrator.Options) {
		elsewhere(o)
		o.Kubernetes = func() (*kubernetes.Cluster, error) {
			client, err := api.New(agent)
			return kubernetes.New(kubernetes.Options{Client: client, Agent: "test", Major: p.Version(),
				Operator: kubernetes.CloudNativePG}), err
		}
	}
	o := newOrchestrator(t, p, options)
	c := build(t, o, "next_quarter", map[string]string{"max_size": "1GB"})
	if c.Kubernetes == nil || c.Kubernetes.Operator != "cloudnativepg" || !strings.Contains(c.Kubernetes.Reaches, "API server") {
		t.Errorf("people approve %+v", c.Kubernetes)
	}
	if err := o.Close(); err != nil {
		t.Fatal(err)
	}
	o = newOrchestrator(t, p, options)
	const sql = `SELECT count(*), current_user, current_setting('autovacuum'), current_setting('foreshadow.start'),
		(SELECT string_agg(rolname, ',' ORDER BY rolname) FROM pg_roles WHERE rolsuper) FROM children`
	if got := query(t, enter(t, o, "next_quarter", "postgres"), sql)[0]; got != "1700|foreshadow_postgres|on|ready|foreshadow_instance_owner,postgres" {
		t.Errorf("the next agent finds %v", got)
	}
	if err := o.Drop(within(t), "next_quarter"); err != nil {
		t.Fatal(err)
	}
	if got := left(); len(got) > 0 {
		t.Errorf("left in the cluster: %s", strings.Join(got, ", "))
	}
}

// TestKubernetesAfterKill holds that the next agent removes what a killed one was building.
func TestKubernetesAfterKill(t *testing.T) {
	t.Parallel()
	p := small(t)
	admin, agent, left := newCluster(t)
	options := inKubernetes(t, p, admin, agent, kubernetes.Options{})
	first := newOrchestrator(t, p, options)
	plan, err := first.Plan(within(t), orchestrator.Request{Name: "cut_off", Source: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	seen := make(chan struct{})
	markSeen := sync.OnceFunc(func() { close(seen) })
	p.before = func(ctx context.Context) { markSeen(); <-ctx.Done() }
	go func() { _ = first.Create(ctx, plan, "hash", 1) }()
	<-seen
	next := newOrchestrator(t, p, options)
	running, stop := context.WithCancel(t.Context())
	defer stop()
	go func() { _ = next.Run(running) }()
	until(t, func() bool { return len(left()) == 0 })
	if got := next.List(); len(got) != 1 || got[0].State != orchestrator.Failed {
		t.Errorf("the next agent lists %+v", got)
	}
}

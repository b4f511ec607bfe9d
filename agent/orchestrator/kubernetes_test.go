package orchestrator_test

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/agent/orchestrator/host/kubernetes/api"
	"foreshadow/agent/orchestrator/host/kubernetes/kubetest"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/orchestrator/registry"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/sqlerr"
)

// realCluster is the directory of the cluster of scripts/kubernetes/run, or "".
var realCluster = os.Getenv("FORESHADOW_TEST_CLUSTER")

// newCluster returns the kubeconfigs of an administrator and of an agent with the roles of the manual. The cluster is a
// namespace of the real one if there is one. left lists the objects of instances.
func newCluster(t testing.TB) (admin, agent string, left func() []string) {
	t.Helper()
	if realCluster == "" {
		return newMemoryCluster(t)
	}
	p := kubetest.Start(t)
	namespace := p.Namespace(t)
	return p.Kubeconfig, login(t, p, namespace), func() []string {
		return strings.Fields(p.Run(t, "kubectl", "-n", namespace, "get", "-o", "name", "-l", "foreshadow/instance",
			"jobs,statefulsets,pods,secrets,pvc,networkpolicies"))
	}
}

func newMemoryCluster(t testing.TB) (admin, agent string, left func() []string) {
	t.Helper()
	m := kubetest.InMemory(t)
	return m.Kubeconfig, m.Kubeconfig, func() []string {
		return slices.DeleteFunc(m.Paths(), func(path string) bool { return strings.Contains(path, "/endpointslices/") })
	}
}

// login creates an account with the roles of the manual, and returns its kubeconfig.
func login(t testing.TB, p *kubetest.ControlPlane, namespace string) string {
	t.Helper()
	manual, err := os.ReadFile("../../docs/operate/instance-pods.md")
	if err != nil {
		t.Fatal(err)
	}
	metadata := regexp.MustCompile(`{name: (.*), namespace: (.*)}`)
	blocks := strings.Split(string(manual), "```yaml\n")[1:]
	if len(blocks) == 0 {
		t.Fatal("the manual has no roles")
	}
	for _, block := range blocks {
		block, _, _ = strings.Cut(strings.ReplaceAll(block, "namespace: instances", "namespace: "+namespace), "```")
		for role := range strings.SplitSeq(block, "---\n") {
			found := metadata.FindStringSubmatch(role)
			name, in := found[1], found[2]
			p.Apply(t, "/apis/rbac.authorization.k8s.io/v1/namespaces/"+in+"/roles/"+name, role)
			p.Run(t, "kubectl", "-n", in, "create", "rolebinding", name+"-"+namespace, "--role="+name,
				"--serviceaccount="+namespace+":agent")
		}
	}
	p.Run(t, "kubectl", "-n", namespace, "create", "serviceaccount", "agent")
	token := p.Run(t, "kubectl", "-n", namespace, "create", "token", "agent")

	own, err := os.ReadFile(p.Kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(path, []byte(strings.Replace(string(own), p.Token, token, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	p.Run(t, "kubectl", "--kubeconfig", path, "config", "set-context", "--current", "--namespace", namespace)
	return path
}

const agentImage = "foreshadow:test"

// inKubernetes lets instances run in a cluster of which the test's host is the only node.
func inKubernetes(t testing.TB, p *primary, admin, agent string, pods kubernetes.Options) func(o *orchestrator.Options) {
	t.Helper()
	pods.Client, pods.Agent, pods.Major = newClient(t, agent), "test", p.Version()
	if filepath.Dir(admin) != realCluster {
		runPods(t, newClient(t, admin), pgtest.Dir(t), p.BinDir(), p.Command)
	}
	dir := filepath.Join(pgtest.Dir(t), "instances")
	return func(o *orchestrator.Options) {
		o.Dir, o.Backend = dir, "kubernetes"
		o.Kubernetes = func() (*kubernetes.Cluster, error) {
			return kubernetes.New(pods), nil
		}
	}
}

//suite:kubernetes
func TestKubernetesSQLOnlyPodIsBuiltReopenedAndDropped(t *testing.T) {
	t.Parallel()
	p := small(t)
	admin, agent, left := newCluster(t)
	options := inKubernetes(t, p, admin, agent, kubernetes.Options{})
	o := newOrchestrator(t, p, options)
	c := build(t, o, "next_quarter", map[string]string{"max_size": "1GB"})
	if c.Kubernetes == nil || c.Kubernetes.Namespace != newClient(t, agent).Namespace() || c.Kubernetes.Volume != 5<<28 {
		t.Errorf("placement = %+v, want the agent's namespace and a volume of 1.25 GB", c.Kubernetes)
	}

	conn := enter(t, o, "next_quarter", "postgres")
	if got := query(t, conn, "SELECT count(*), current_setting('fsync'), (SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()) FROM children"); got[0] != "1700|on|t" {
		t.Errorf("rows, fsync and TLS = %v, want 1700|on|t", got)
	}
	if _, err := o.Servers.Copy(within(t), "next_quarter"); sqlerr.Code(err) != sqlerr.FeatureNotSupported {
		t.Errorf("a copy: %v, want SQLSTATE %q", err, sqlerr.FeatureNotSupported)
	}

	request := plan.Request{Name: "planned", Source: "shop", Params: map[string]string{"fidelity": "plan"}}
	if config, err := o.Planner.Plan(within(t), request); err != nil || config.Backend != "local" {
		t.Errorf("backend of a plan instance = %q, %v, want local", config.Backend, err)
	}
	if err := o.Close(); err != nil {
		t.Fatal(err)
	}

	o = newOrchestrator(t, p, options)
	if got := query(t, enter(t, o, "next_quarter", "foreshadow_approver"), "SELECT count(*) FROM children"); got[0] != "1700" {
		t.Errorf("rows after a restart of the agent = %v, want 1700", got)
	}
	if err := o.Drop(within(t), "next_quarter"); err != nil {
		t.Fatal(err)
	}
	if got := left(); len(got) > 0 {
		t.Errorf("left in the cluster: %s", strings.Join(got, ", "))
	}
}

//suite:kubernetes
func TestKubernetesCloudNativePGKeepsItsOwnSuperuser(t *testing.T) {
	t.Parallel()
	p := small(t)
	admin, agent, left := newMemoryCluster(t)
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
		t.Errorf("placement = %+v, want CloudNativePG with access to the API server", c.Kubernetes)
	}
	if err := o.Close(); err != nil {
		t.Fatal(err)
	}

	o = newOrchestrator(t, p, options)
	const sql = `SELECT count(*), current_user, current_setting('autovacuum'), current_setting('foreshadow.start'),
		(SELECT string_agg(rolname, ',' ORDER BY rolname) FROM pg_roles WHERE rolsuper) FROM children`
	if got := query(t, enter(t, o, "next_quarter", "postgres"), sql)[0]; got != "1700|foreshadow_postgres|on|ready|foreshadow_instance_owner,postgres" {
		t.Errorf("state after a restart of the agent = %v, want all rows, the renamed role and the final settings",
			got)
	}
	if err := o.Drop(within(t), "next_quarter"); err != nil {
		t.Fatal(err)
	}
	if got := left(); len(got) > 0 {
		t.Errorf("left in the cluster: %s", strings.Join(got, ", "))
	}
}

//suite:kubernetes
func TestKubernetesObjectsOfAKilledBuildAreRemoved(t *testing.T) {
	t.Parallel()
	p := small(t)
	admin, agent, left := newCluster(t)
	options := inKubernetes(t, p, admin, agent, kubernetes.Options{})
	first := newOrchestrator(t, p, options)
	config, err := first.Planner.Plan(within(t), plan.Request{Name: "cut_off", Source: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	seen := make(chan struct{})
	markSeen := sync.OnceFunc(func() { close(seen) })
	p.before = func(ctx context.Context) { markSeen(); <-ctx.Done() }
	go func() { _ = first.Create(ctx, config, "hash", 1) }()
	<-seen
	next := newOrchestrator(t, p, options)
	running, stop := context.WithCancel(t.Context())
	defer stop()

	go func() { _ = next.Run(running) }()
	pacetest.Eventually(t, "the orphaned objects are deleted", func() bool { return len(left()) == 0 })
	if got := next.Registry.List(); len(got) != 1 || got[0].State != registry.Failed {
		t.Errorf("the next agent lists %+v, want one failed instance", got)
	}
}

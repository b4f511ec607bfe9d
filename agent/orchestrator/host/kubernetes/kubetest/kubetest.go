// Package kubetest connects tests to the one-node cluster of scripts/kubernetes/run, and never to any other cluster.
// `make kubernetes` runs its tests there. For the other suites, it has an API server in memory.
package kubetest

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// ControlPlane gives administrator access to the cluster, which all tests share.
type ControlPlane struct {
	URL, Token    string
	Kubeconfig    string
	AgentImage    string
	PostgresImage string // imitates the official image
	client        *http.Client
}

// Start connects to the cluster, or skips the test if there is none.
func Start(t testing.TB) *ControlPlane {
	t.Helper()
	dir := os.Getenv("FORESHADOW_TEST_CLUSTER")
	if dir == "" {
		t.Skip("SKIPPED: make kubernetes runs it")
	}

	path := filepath.Join(dir, "kubeconfig")
	config, err := clientcmd.BuildConfigFromFlags("", path)
	if err != nil {
		t.Fatal(err)
	}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		t.Fatal(err)
	}
	return &ControlPlane{URL: config.Host, Token: config.BearerToken, Kubeconfig: path, client: client,
		AgentImage: "foreshadow:test", PostgresImage: "postgres:" + os.Getenv("MAJOR")}
}

// Helm returns the path of Helm 3 or 4, or "" if scripts/kubernetes/run has not installed it.
func Helm(major int) string {
	cache, _ := os.UserCacheDir()
	dir := map[int]string{3: "helm-3", 4: "kubernetes-1.34"}[major]
	path, _ := exec.LookPath(filepath.Join(cache, "foreshadow", dir, "bin", "helm"))
	return path
}

// Run runs kubectl or helm, and returns its output.
func (p *ControlPlane) Run(t testing.TB, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, append([]string{"--kubeconfig", p.Kubeconfig}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Namespace creates a namespace that admits only restricted pods. It is deleted after the test.
func (p *ControlPlane) Namespace(t testing.TB) string {
	t.Helper()
	name := "test-" + strings.ToLower(rand.Text()[:8])
	p.Apply(t, "/api/v1/namespaces/"+name, fmt.Sprintf(`{apiVersion: v1, kind: Namespace,
  metadata: {name: %s, labels: {pod-security.kubernetes.io/enforce: restricted}}}`, name))

	t.Cleanup(func() {
		defer p.Run(t, "kubectl", "delete", "namespace", name, "--wait=false")
		if t.Failed() {
			t.Log(p.Run(t, "kubectl", "-n", name, "get", "pods,events"))
			t.Log(p.Run(t, "kubectl", "-n", name, "logs", "-l", "statefulset.kubernetes.io/pod-name", "--all-containers",
				"--ignore-errors", "--tail=30"))
		}
	})
	return name
}

const kubeconfig = `apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: admin, user: {token: %q}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
`

// Apply sends a YAML manifest to the path of an object or its status. Unknown fields are errors.
func (p *ControlPlane) Apply(t testing.TB, path, manifest string) {
	t.Helper()
	status, text, err := p.Do(http.MethodPatch, path+"?fieldManager=test&fieldValidation=Strict&force=true", []byte(manifest))
	if err != nil || status >= http.StatusMultipleChoices {
		t.Fatalf("apply %s: %d %s %v", path, status, text, err)
	}
}

// Do sends a request as the administrator and returns the response's status and body. The request body is JSON or, for
// PATCH, a YAML manifest to apply.
func (p *ControlPlane) Do(method, path string, body []byte) (int, []byte, error) {
	r, err := http.NewRequest(method, p.URL+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		r.Header.Set("Content-Type", "application/apply-patch+yaml")
	}
	answer, err := p.client.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return answer.StatusCode, text, err
}

func write(t testing.TB, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

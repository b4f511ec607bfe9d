// Package kubetest runs a real Kubernetes control plane for tests: etcd, the API server, the controllers and the
// scheduler, on free loopback ports. There is no kubelet: pods are scheduled on the node that Node creates, and count
// as running once the test sets their status.
//
// `make kubernetes` builds the programs and runs the tests named TestKubernetes*, which `make test` skips.
package kubetest

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
)

// version must match scripts/kubernetes/go.mod.
const version = "1.37.2"

// startTimeout is generous because the machine may be overloaded.
const startTimeout = 10 * time.Minute

// ControlPlane is a running control plane that stops when its test ends.
type ControlPlane struct {
	URL, Token string // Token has administrator privileges
	CAFile     string // verifies the server's certificate
	Kubeconfig string // file with URL, Token and CAFile
	client     *http.Client
}

// Start runs a control plane for the test. It takes about five seconds and 600 MB of memory, so subtests should share
// it and use separate namespaces.
func Start(t testing.TB) *ControlPlane {
	t.Helper()
	if testing.Short() {
		t.Skip("SKIPPED: make kubernetes runs it")
	}
	dir := t.TempDir()
	etcd, peers, port := pgtest.FreePort(t), pgtest.FreePort(t), pgtest.FreePort(t)
	p := &ControlPlane{
		URL: fmt.Sprintf("https://127.0.0.1:%d", port), Token: "administrator",
		CAFile: filepath.Join(dir, "apiserver.crt"), Kubeconfig: filepath.Join(dir, "kubeconfig"),
	}
	key := filepath.Join(dir, "accounts.key")
	cert, private := pgtest.Certificate(t)
	write(t, key, cert+private) // Kubernetes takes the public key from the certificate
	write(t, filepath.Join(dir, "tokens"), p.Token+`,admin,1,"system:masters"`+"\n")
	write(t, p.Kubeconfig, fmt.Sprintf(kubeconfig, p.URL, p.CAFile, p.Token))

	run(t, dir, "etcd", "--data-dir="+filepath.Join(dir, "etcd"), "--unsafe-no-fsync",
		fmt.Sprintf("--listen-client-urls=http://127.0.0.1:%d", etcd), fmt.Sprintf("--advertise-client-urls=http://127.0.0.1:%d", etcd),
		fmt.Sprintf("--listen-peer-urls=http://127.0.0.1:%d", peers))
	run(t, dir, "kube-apiserver", fmt.Sprintf("--etcd-servers=http://127.0.0.1:%d", etcd), fmt.Sprintf("--secure-port=%d", port),
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--cert-dir="+dir,
		"--token-auth-file="+filepath.Join(dir, "tokens"), "--authorization-mode=RBAC", "--allow-privileged=true",
		"--service-account-issuer=https://kubernetes.default.svc.cluster.local", "--service-account-key-file="+key,
		"--service-account-signing-key-file="+key, "--service-cluster-ip-range=10.96.0.0/16")
	p.wait(t, "/readyz")
	for _, program := range []string{"kube-controller-manager", "kube-scheduler"} {
		args := []string{"--kubeconfig=" + p.Kubeconfig, "--bind-address=127.0.0.1", "--leader-elect=false",
			fmt.Sprintf("--secure-port=%d", pgtest.FreePort(t)), "--cert-dir=" + filepath.Join(dir, program)}
		if program == "kube-controller-manager" {
			args = append(args, "--service-account-private-key-file="+key, "--root-ca-file="+p.CAFile,
				"--node-monitor-grace-period=24h") // test nodes send no heartbeats
		}
		run(t, dir, program, args...)
	}
	p.wait(t, "/api/v1/namespaces/default/serviceaccounts/default") // required before pods are admitted
	return p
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

// Node creates a schedulable node.
func (p *ControlPlane) Node(t testing.TB, name string) {
	t.Helper()
	p.Apply(t, "/api/v1/nodes/"+name, fmt.Sprintf("{apiVersion: v1, kind: Node, metadata: {name: %s}}", name))
	p.Apply(t, "/api/v1/nodes/"+name+"/status", fmt.Sprintf(`{apiVersion: v1, kind: Node, metadata: {name: %s}, status: {
  capacity: {cpu: 64, memory: 256Gi, pods: 110}, allocatable: {cpu: 64, memory: 256Gi, pods: 110},
  conditions: [{type: Ready, status: "True"}]}}`, name))
}

// Do sends a request as the administrator and returns the response's status and body. The request body is JSON or, for
// PATCH, a YAML manifest to apply.
func (p *ControlPlane) Do(method, path string, body []byte) (int, []byte, error) {
	r, err := http.NewRequest(method, p.URL+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	r.Header.Set("Authorization", "Bearer "+p.Token)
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

// wait polls a path until it returns 200. The CA file exists only once the server has started.
func (p *ControlPlane) wait(t testing.TB, path string) {
	t.Helper()
	last := ""
	for end := time.Now().Add(startTimeout); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if p.client == nil && !p.trust() {
			continue
		}
		status, text, err := p.Do(http.MethodGet, path, nil)
		if status == http.StatusOK {
			return
		}
		last = fmt.Sprintf("%d %s %v", status, text, err)
	}
	t.Fatalf("the control plane did not get ready: %s: %s", path, last)
}

func (p *ControlPlane) trust() bool {
	pem, err := os.ReadFile(p.CAFile)
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(pem) {
		return false
	}
	p.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	return true
}

package api

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

// server answers with the credentials that it was shown, or refuses.
func server(t *testing.T) (s *httptest.Server, ca []byte) {
	t.Helper()
	s = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/forbidden"):
			w.WriteHeader(http.StatusForbidden)
			_, _ = w.Write([]byte(`{"kind": "Status", "reason": "Forbidden", "code": 403, "message": "exceeded quota: small"}`))
		case r.URL.Path == "/apis/apps/v1/namespaces/n/statefulsets/set":
			_, _ = w.Write([]byte(`{"metadata": {"uid": "u1"}}`))
		case r.URL.Path == "/api/v1/namespaces/n/events" && r.FormValue("fieldSelector") == "involvedObject.uid=u1,reason=FailedCreate":
			_, _ = w.Write([]byte(`{"items": [{"message": "exceeded quota", "lastTimestamp": "2027-01-02T03:04:05Z"},
				{"message": "earlier", "lastTimestamp": "2027-01-02T03:00:00Z"}]}`))
		case strings.HasSuffix(r.URL.Path, "/elsewhere"):
			http.Redirect(w, r, "/api/v1/namespaces/n/pods/one", http.StatusFound)
		case strings.HasSuffix(r.URL.Path, "/proxy"):
			http.Error(w, "<html>busy</html>", http.StatusBadGateway)
		default:
			_, _ = w.Write([]byte(`{"shown": "` + r.Header.Get("Authorization") + strings.Repeat("certificate", len(r.TLS.PeerCertificates)) + `"}`))
		}
	}))

	s.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
}

func shown(t *testing.T, c *Client) string {
	t.Helper()
	var answer struct{ Shown string }
	if err := c.Get(t.Context(), Resource{Version: "v1", Plural: "pods", Namespace: "n"}, "one", &answer); err != nil {
		t.Fatal(err)
	}
	return answer.Shown
}

func write(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestKubeconfigSuppliesEachKindOfCredential(t *testing.T) {
	t.Parallel()
	s, ca := server(t)
	dir := t.TempDir()
	cert, key := pgtest.Certificate(t)
	write(t, dir, map[string]string{"ca.crt": string(ca), "token": "from a file", "client.key": key})
	for user, want := range map[string]string{
		"{token: plain}": "Bearer plain", "{tokenFile: token}": "Bearer from a file",
		"{client-certificate-data: " + base64.StdEncoding.EncodeToString([]byte(cert)) + ", client-key: client.key}": "certificate",
		`{exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, command: echo, args: ['{"kind":
			"ExecCredential", "apiVersion": "client.authentication.k8s.io/v1", "status": {"token": "new"}}']}}`: "Bearer new",
	} {
		write(t, dir, map[string]string{"config": `{current-context: b, contexts: [{name: a, context: {cluster: x}},
			{name: b, context: {cluster: k, user: u, namespace: theirs}}], users: [{name: u, user: ` + user + `}],
			clusters: [{name: k, cluster: {server: "` + s.URL + `/", certificate-authority: ca.crt}}]}`})
		c, err := New(filepath.Join(dir, "config"))
		if err != nil {
			t.Fatalf("%s: %v", user, err)
		}
		if got := shown(t, c); got != want || c.Namespace() != "theirs" {
			t.Errorf("%s: credentials = %q, namespace = %q; want %q and theirs", user, got, c.Namespace(), want)
		}
	}

	for _, text := range []string{"", "[", "{current-context: b}", `{current-context: b, contexts: [{name: b, context: {cluster: k}}],
		clusters: [{name: k, cluster: {server: "http://127.0.0.1"}}]}`} {
		write(t, dir, map[string]string{"config": text})
		if _, err := New(filepath.Join(dir, "config")); err == nil {
			t.Errorf("kubeconfig %q was accepted, want an error", text)
		}
	}
}

func TestResponsesBecomeTypedErrors(t *testing.T) {
	t.Parallel()
	s, ca := server(t)
	dir := t.TempDir()
	write(t, dir, map[string]string{"ca.crt": string(ca), "config": `{current-context: b, contexts: [{name: b, context: {cluster: k, user: u}}],
		users: [{name: u, user: {token: t}}], clusters: [{name: k, cluster: {server: "` + s.URL + `", certificate-authority: ca.crt}}]}`})
	c, err := New(filepath.Join(dir, "config"))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]Error{
		"forbidden": {403, "Forbidden", "exceeded quota: small"}, "elsewhere": {302, "Found", "the Kubernetes API returned Found"},
		"proxy": {502, "Bad Gateway", "the Kubernetes API returned Bad Gateway"},
	} {
		err := c.Get(t.Context(), Resource{Version: "apps/v1", Plural: "statefulsets", Namespace: "n"}, name, nil)
		if e := (*Error)(nil); !errors.As(err, &e) || *e != want || !Is(err, want.Reason) || IsTransient(err) != (want.Code == 502) {
			t.Errorf("%s: %#v, want %#v", name, err, want)
		}
	}
}

func TestLastEventReturnsTheNewestWithAReason(t *testing.T) {
	t.Parallel()
	s, _ := server(t)
	c := &Client{server: s.URL, http: s.Client()}
	for reason, want := range map[string]string{"FailedCreate": "exceeded quota", "Other": ""} {
		if got, err := c.LastEvent(t.Context(), Resource{"apps/v1", "statefulsets", "n"}, "set", reason); got != want || err != nil {
			t.Errorf("LastEvent(%s) = %q, %v; want %q", reason, got, err, want)
		}
	}
}

package api

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

const serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount"

// New returns a client for a kubeconfig file. An empty path selects the service account of the agent's pod.
func New(kubeconfig string) (*Client, error) {
	if kubeconfig == "" {
		return inCluster(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"), serviceAccount)
	}
	c, err := fromFile(kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("read kubeconfig %s: %w", kubeconfig, err)
	}
	return c, nil
}

func inCluster(host, port, dir string) (*Client, error) {
	if host == "" {
		return nil, errors.New("the agent does not run in a pod, and no kubeconfig is set")
	}
	ca, caErr := os.ReadFile(filepath.Join(dir, "ca.crt"))
	namespace, err := os.ReadFile(filepath.Join(dir, "namespace"))
	if err := cmp.Or(caErr, err); err != nil {
		return nil, fmt.Errorf("read the pod's service account: %w", err)
	}
	roots, err := pool(ca)
	if err != nil {
		return nil, err
	}
	return &Client{server: "https://" + net.JoinHostPort(host, cmp.Or(port, "443")), token: tokenFile(filepath.Join(dir, "token")),
		http: client(&tls.Config{RootCAs: roots}), namespace: strings.TrimSpace(string(namespace)), inPod: true}, nil
}

// tokenFile reads the token for each request, because Kubernetes rotates it.
func tokenFile(path string) func() (string, error) {
	return func() (string, error) {
		raw, err := os.ReadFile(path)
		if err != nil {
			return "", fmt.Errorf("read token of the Kubernetes API: %w", err)
		}
		return strings.TrimSpace(string(raw)), nil
	}
}

type config struct {
	Current                   string `yaml:"current-context"`
	Contexts, Clusters, Users entries
}

// entry is a context, a cluster or a user.
type entry struct {
	Name    string
	Context struct{ Cluster, User, Namespace string }
	Cluster cluster
	User    user
}

type entries []entry

// named returns the last entry with a name, or an empty one.
func (all entries) named(name string) (found entry) {
	for _, e := range all {
		if e.Name == name {
			found = e
		}
	}
	return found
}

type cluster struct {
	Server     string
	CA         string `yaml:"certificate-authority"`
	CAData     string `yaml:"certificate-authority-data"`
	ServerName string `yaml:"tls-server-name"`
	Insecure   bool   `yaml:"insecure-skip-tls-verify"`
}

type user struct {
	Token     string
	TokenFile string `yaml:"tokenFile"`
	Cert      string `yaml:"client-certificate"`
	CertData  string `yaml:"client-certificate-data"`
	Key       string `yaml:"client-key"`
	KeyData   string `yaml:"client-key-data"`
}

// fromFile uses the file's current context. It supports authentication by token and by certificate.
func fromFile(path string) (*Client, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var file config
	if err := yaml.Unmarshal(raw, &file); err != nil {
		return nil, errors.New("the file is not a valid kubeconfig") // the parser's error could reveal a secret
	}
	current := file.Contexts.named(file.Current).Context
	at, as := file.Clusters.named(current.Cluster).Cluster, file.Users.named(current.User).User
	if !strings.HasPrefix(at.Server, "https://") {
		return nil, errors.New("the current context has no server with an address that begins with https://")
	}
	settings, err := at.tls(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	token, err := as.login(filepath.Dir(path), settings)
	return &Client{server: strings.TrimRight(at.Server, "/"), namespace: current.Namespace, token: token,
		http: client(settings)}, err
}

func (c cluster) tls(dir string) (*tls.Config, error) {
	settings := &tls.Config{ServerName: c.ServerName, InsecureSkipVerify: c.Insecure} //nolint:gosec // as the file asks
	ca, err := content(dir, c.CA, c.CAData)
	if err == nil && ca != nil {
		settings.RootCAs, err = pool(ca)
	}
	return settings, err
}

// login returns a token source, or adds a client certificate to settings.
func (u user) login(dir string, settings *tls.Config) (token func() (string, error), err error) {
	switch {
	case u.TokenFile != "":
		return tokenFile(resolve(dir, u.TokenFile)), nil
	case u.Token != "":
		return func() (string, error) { return u.Token, nil }, nil
	case u.Cert == "" && u.CertData == "":
		return nil, errors.New("the user has neither a token nor a certificate; credential plugins are not supported")
	}
	cert, certErr := content(dir, u.Cert, u.CertData)
	key, keyErr := content(dir, u.Key, u.KeyData)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	settings.Certificates = []tls.Certificate{pair}
	return nil, err
}

// content returns the decoded inline data, or else the file's content, or nil if both are unset.
func content(dir, path, data string) ([]byte, error) {
	if data != "" {
		return base64.StdEncoding.DecodeString(data)
	}
	if path == "" {
		return nil, nil
	}
	return os.ReadFile(resolve(dir, path))
}

func resolve(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

func pool(ca []byte) (*x509.CertPool, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		return nil, errors.New("the certificate authority of the Kubernetes API has no certificate")
	}
	return roots, nil
}

// client returns an HTTP client that follows no redirects, so that credentials are never sent elsewhere. It uses
// HTTP/1.1, where a timeout closes the connection; HTTP/2 would reuse a dead connection for minutes.
func client(settings *tls.Config) *http.Client {
	settings.MinVersion = tls.VersionTLS12
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.TLSClientConfig, t.ResponseHeaderTimeout, t.ForceAttemptHTTP2 = settings, time.Minute, false
	return &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

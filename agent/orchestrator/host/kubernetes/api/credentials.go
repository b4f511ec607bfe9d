package api

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

const serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount"

// New returns a client for a kubeconfig file. An empty path selects the service account of the agent's pod.
func New(kubeconfig string) (*Client, error) {
	if kubeconfig == "" {
		return inCluster()
	}
	c, err := fromFile(kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("read kubeconfig %s: %w", kubeconfig, err)
	}
	return c, nil
}

func inCluster() (*Client, error) {
	config, err := rest.InClusterConfig()
	if errors.Is(err, rest.ErrNotInCluster) {
		return nil, errors.New("the agent does not run in a pod, and no kubeconfig is set")
	}
	namespace, readErr := os.ReadFile(filepath.Join(serviceAccount, "namespace"))
	if err := errors.Join(err, readErr); err != nil {
		return nil, fmt.Errorf("read the pod's service account: %w", err)
	}

	c := &Client{namespace: strings.TrimSpace(string(namespace)), inPod: true}
	return c, c.configure(config)
}

// fromFile uses the file's current context. Unlike kubectl, it never falls back to other credentials.
func fromFile(path string) (*Client, error) {
	file, err := clientcmd.LoadFromFile(path)
	if _, unreadable := errors.AsType[*os.PathError](err); unreadable {
		return nil, err
	}
	if err != nil {
		return nil, errors.New("the file is not a valid kubeconfig") // the parser's error could reveal a secret
	}
	if err := clientcmd.ResolveLocalPaths(file); err != nil {
		return nil, err
	}

	current := clientcmd.NewDefaultClientConfig(*file, &clientcmd.ConfigOverrides{})
	config, err := current.ClientConfig()
	if err != nil {
		return nil, err
	}
	if !strings.HasPrefix(config.Host, "https://") {
		return nil, errors.New("the current context has no server with an address that begins with https://")
	}
	if config.ExecProvider != nil {
		config.ExecProvider.StdinUnavailable = true // nobody would answer a prompt
	}

	c := &Client{}
	if c.namespace, _, err = current.Namespace(); err != nil {
		return nil, err
	}
	return c, c.configure(config)
}

// configure sets up an HTTP client that follows no redirects, so that credentials are never sent elsewhere. It uses
// HTTP/1.1, where a timeout closes the connection; HTTP/2 would reuse a dead connection.
func (c *Client) configure(config *rest.Config) error {
	config.NextProtos = []string{"http/1.1"}
	transport, err := rest.TransportFor(config)
	c.server = strings.TrimRight(config.Host, "/")
	c.http = &http.Client{Transport: transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return err
}

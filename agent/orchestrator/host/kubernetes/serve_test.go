package kubernetes

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/local"
	"foreshadow/agent/orchestrator/host/remote"
	"foreshadow/sql/sqlerr"
)

// serveOnLoopback serves an empty host with a secret, and returns its address.
func serveOnLoopback(t *testing.T, secret keys) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range secret {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	identity, identityErr := readServerIdentity(dir)
	pod, hostErr := local.New(local.Options{Dir: dir})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(identityErr, hostErr, err); err != nil {
		t.Fatal(err)
	}

	var serving sync.WaitGroup
	serving.Go(func() { _ = remote.Serve(t.Context(), listener, identity, pod) })
	t.Cleanup(serving.Wait)
	return listener.Addr().String()
}

func TestHostServesOnlyItsAgentAndItsDirectory(t *testing.T) {
	t.Parallel()
	secret, err := newKeys(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	address := serveOnLoopback(t, secret)
	connect := func(cert, key string) host.Host {
		identity, err := keys{serverCert: secret[serverCert], agentCert: secret[cert], agentKey: secret[key]}.client()
		if err != nil {
			t.Fatal(err)
		}
		return remote.NewHost(func(ctx context.Context) (net.Conn, error) {
			return (&tls.Dialer{Config: identity}).DialContext(ctx, "tcp", address)
		})
	}

	if _, err := connect(serverCert, serverKey).Disk(t.Context()); sqlerr.Code(err) != sqlerr.CannotConnectNow {
		t.Errorf("with another certificate: error = %v, want SQLSTATE 57P03", err)
	}
	pod := connect(agentCert, agentKey)
	if disk, err := pod.Disk(t.Context()); err != nil || disk.Total == 0 {
		t.Errorf("Disk = %+v, %v, want a size", disk, err)
	}
	for _, name := range []string{"", "..", "a/b"} {
		if _, err := pod.Control(name).Size(t.Context(), "."); err == nil {
			t.Errorf("server name %q was accepted, want an error", name)
		}
	}
	if _, err := pod.Control("a").ReadHead(t.Context(), "../../"+serverCert, 10); err == nil {
		t.Error("a file outside the data directory was read, want an error")
	}
}

package server_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/cli"
	"foreshadow/cluster/raftnode"
)

func TestInitRenewsCertificatesWithAnExternalCA(t *testing.T) {
	t.Parallel()
	authority, out := t.TempDir(), filepath.Join(t.TempDir(), "agents")
	initialize := func(args ...string) (string, int) {
		var output bytes.Buffer
		status := cli.Main(append([]string{"init", "--cluster", "shops"}, args...), strings.NewReader(""), &output, &output)
		return output.String(), status
	}
	if output, status := initialize("--out", authority, "a=a.internal"); status != 0 {
		t.Fatalf("init exited with %d, want 0: %s", status, output)
	}

	last := ""
	for range 2 {
		if output, status := initialize("--ca", authority, "--out", out, "--renew", "b=b.internal"); status != 0 {
			t.Fatalf("init exited with %d, want 0: %s", status, output)
		}
		cert, err := os.ReadFile(filepath.Join(out, "b", "agent.crt"))
		if err != nil || string(cert) == last {
			t.Errorf("the certificate was not replaced: %v", err)
		}
		last = string(cert)
	}

	if output, status := initialize("--ca", authority, "--out", out, "b=b.internal"); status == 0 || !strings.Contains(output, "--renew") {
		t.Errorf("a certificate was overwritten without --renew: %s", output)
	}
	if _, err := raftnode.OpenCA(out, "shops"); err == nil {
		t.Error("the authority's key was written beside the agent's")
	}
	if output, status := initialize("--ca", out, "--out", out, "c=c.internal"); status == 0 || !strings.Contains(output, "read the CA") {
		t.Errorf("init with a directory that has no CA printed %q, want an error", output)
	}
}

package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/cluster/raftnode"
)

// TestInitRenews replaces an agent's certificate by one of an authority that is kept elsewhere, as a pod does at each start.
func TestInitRenews(t *testing.T) {
	t.Parallel()
	authority, out := t.TempDir(), filepath.Join(t.TempDir(), "agents")
	initialize := func(args ...string) (string, int) {
		var said bytes.Buffer
		status := Main(append([]string{"init", "--cluster", "shops"}, args...), strings.NewReader(""), &said, &said)
		return said.String(), status
	}
	if said, status := initialize("--out", authority, "a=a.internal"); status != 0 {
		t.Fatal(said)
	}

	last := ""
	for range 2 {
		if said, status := initialize("--ca", authority, "--out", out, "--renew", "b=b.internal"); status != 0 {
			t.Fatal(said)
		}
		cert, err := os.ReadFile(filepath.Join(out, "b", "agent.crt"))
		if err != nil || string(cert) == last {
			t.Errorf("the certificate was not replaced: %v", err)
		}
		last = string(cert)
	}

	if said, status := initialize("--ca", authority, "--out", out, "b=b.internal"); status == 0 || !strings.Contains(said, "--renew") {
		t.Errorf("a certificate was overwritten without --renew: %s", said)
	}
	if _, err := raftnode.OpenCA(out, "shops"); err == nil {
		t.Error("the authority's key was written beside the agent's")
	}
	if said, status := initialize("--ca", out, "--out", out, "c=c.internal"); status == 0 || !strings.Contains(said, "read the CA") {
		t.Errorf("a folder without an authority was taken for one: %s", said)
	}
}

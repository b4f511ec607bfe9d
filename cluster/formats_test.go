package cluster

import (
	"context"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"foreshadow/cluster/state"
)

// TestFormat2 goes on from the decisions of a released version: testdata/format-2.tar.xz is what an agent alone has left
// after a new member, a key, a held snapshot and a rejected instance. docs/formats.md names its commit.
func TestFormat2(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "tar", "-xJf", "testdata/format-2.tar.xz", "-C", dir).CombinedOutput()
	if err != nil {
		t.Fatalf("unpack: %v: %s", err, out)
	}
	n, err := New(Options{ID: "agent-1", Dir: filepath.Join(dir, "cluster")})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	defer func() { cancel(); <-done; _ = n.Close() }()
	for id, want := range map[uint64]state.Phase{1: state.Executed, 2: state.Executed, 3: state.Executed, 4: state.Rejected} {
		if r, err := n.Show(ctx, id); err != nil || r.Phase != want {
			t.Errorf("request %d: %s, %v, want %s", id, r.Phase, err, want)
		}
	}
	if m, ok := n.Local.Decider("carol"); !ok || m.Person != "Carol Jones" || m.Account != "data_owner" {
		t.Errorf("the new member: %+v", m)
	}
	if keys := n.Local.Keys(); len(keys) != 1 || keys[0].Login != "alice" {
		t.Errorf("keys: %+v", keys)
	}
	if a, err := n.VerifyAudit(ctx); err != nil || a.Entries < 19 {
		t.Errorf("the audit log: %+v, %v", a, err)
	}
	decide(t, n, policyRequest(state.CreatePolicy, 1, time.Now()))
	if v := readState(n.fsm, (*state.State).Version); len(n.Local.Policies()) != 1 || v != 3 {
		t.Errorf("version %d with policies %+v", v, n.Local.Policies())
	}
}

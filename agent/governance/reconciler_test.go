package governance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"foreshadow/agent/mirror"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/inputs"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/successor"
	"foreshadow/agent/successor/coordinator"
	"foreshadow/cluster"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/cluster/state"
)

// builder is an executor that works for ever, but on what is to fail.
type builder struct{}

func (builder) Execute(ctx context.Context, r state.Request) (string, error) {
	if r.Target.Name == "failed" {
		return "", errors.New("it fails")
	}
	<-ctx.Done()
	return "", ctx.Err()
}

func TestUnknownObjectsAreDroppedUnlessFrozenOrLastCopy(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	n, err := cluster.New(cluster.Options{ID: "a1", Dir: t.TempDir(), Executor: builder{}})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	defer func() { cancel(); <-done; _ = n.Close() }()
	if _, err := n.Bootstrap(ctx, state.Bootstrap{Accounts: [2]string{"data_owner", "platform_owner"},
		Members: []state.Member{{Login: "alice", Account: "data_owner", Person: "alice"},
			{Login: "bob", Account: "platform_owner", Person: "bob"}}}); err != nil {
		t.Fatal(err)
	}
	decide := func(q state.Propose, until state.Phase) state.Request {
		t.Helper()
		q.By, q.Statement = "alice", "a statement"
		r, err := n.Propose(ctx, q)
		for _, by := range []string{"alice", "bob"} {
			if err == nil {
				r, err = n.Approve(ctx, by, r.ID, r.Hash)
			}
		}
		pacetest.Eventually(t, "the request is "+string(until), func() bool {
			if err == nil {
				r, err = n.Local.Request(r.ID)
			}
			return err != nil || r.Phase == until
		})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	building := decide(state.Propose{Kind: state.CreateInstance, Target: state.Target{Name: "building"}}, state.Executing)
	failed := decide(state.Propose{Kind: state.CreateInstance, Target: state.Target{Name: "failed"}}, state.Failed)

	dir := t.TempDir()
	write := func(path, format string, args ...any) {
		t.Helper()
		if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(path)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, path), fmt.Appendf(nil, format, args...), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, request := range map[string]uint64{"building": building.ID, "lost": 99} {
		write("instances/records/"+name+".json", `{"state": "ready", "config": {"name": %q}, "request_id": %d,
			"expires_at": "2100-01-01T00:00:00Z"}`, name, request)
	}
	for name, r := range map[string]state.Request{"failed": failed, "last_copy": {ID: 98}} {
		write("successors/"+name+"/successor.json", `{"state": "not ready", "config": {"name": %q}, "hash": %q,
			"request_id": %d}`, name, r.Hash, r.ID)
	}
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	instances, err := orchestrator.New(orchestrator.Options{Dir: filepath.Join(dir, "instances"), Log: log,
		Source: func(string) (plan.Source, error) { return plan.Source{}, nil },
		Schema: inputs.Schema{Mirror: &mirror.Mirror{}}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = instances.Close() }()
	keeper, err := successor.New(successor.Options{Dir: filepath.Join(dir, "successors"), Listen: "127.0.0.1:1",
		DSN: "host=" + dir + " user=nobody", Log: log}) // a primary that is away
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = keeper.Close() }()
	d := NewReconciler(ReconcilerOptions{Cluster: n, Instances: instances,
		Successors: &coordinator.Service{Keeper: keeper}, Log: log})
	there := func() (out string) {
		for _, name := range []string{"building", "lost", "failed", "last_copy"} {
			if instances.Registry.Exists(name) || keeper.Exists(name) {
				out += name + " "
			}
		}
		return out
	}
	if err := n.Freeze(ctx, "bob", ""); err != nil {
		t.Fatal(err)
	}
	d.dropUnknown(ctx)
	if there() != "building lost failed last_copy " {
		t.Errorf("while governance is frozen, there is %s", there())
	}
	decide(state.Propose{Kind: state.Unfreeze}, state.Executed)
	d.dropUnknown(ctx)
	if there() != "building last_copy " {
		t.Errorf("remaining = %q, want building and last_copy", there())
	}
}

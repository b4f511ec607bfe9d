package governance

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/agent/governance/policy"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/cluster"
	"foreshadow/cluster/state"
	"foreshadow/sql/engine"
	"foreshadow/sql/parse"
)

// startCluster returns a cluster of one agent with the policies "running" and "paused".
func startCluster(t *testing.T) *cluster.Node {
	t.Helper()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	node, err := cluster.New(cluster.Options{ID: "a1", Dir: t.TempDir(), Executor: absent{}})
	check(node, err)

	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- node.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		<-done
		_ = node.Close()
	})
	check(node.Bootstrap(ctx, state.Bootstrap{Accounts: [2]string{"data", "platform"}, Members: []state.Member{
		{Login: "alice", Account: "data", Person: "Alice"}, {Login: "bob", Account: "platform", Person: "Bob"}}}))

	for _, name := range []string{"running", "paused"} {
		r, err := node.Propose(ctx, state.Propose{By: "alice", Kind: state.CreatePolicy, Statement: "CREATE ...",
			Target: state.Target{Source: "shop", Name: name}, Plan: `{"runs":1,"do":"NOTIFY"}`,
			Args: policy.Definition{Ends: time.Now().AddDate(0, 1, 0), Runs: 1}.Args()})
		check(r, err)
		check(node.Approve(ctx, "alice", r.ID, r.Hash))
		check(node.Approve(ctx, "bob", r.ID, r.Hash))
	}
	check(nil, node.PausePolicy(ctx, "alice", "paused", ""))
	return node
}

// The expected plans and summaries are those of release d4dfea7a.
func TestStatementsKeepTheirPlans(t *testing.T) {
	t.Parallel()
	settings, err := config.Default()
	if err != nil {
		t.Fatal(err)
	}
	databases := database.New(database.Options{Settings: settings})
	planner := NewPlanner(PlannerOptions{Cluster: startCluster(t), Databases: databases})
	hash := regexp.MustCompile(`[0-9a-f]{64}`)

	datadriven.RunTest(t, "testdata/statements.test", func(t *testing.T, d *datadriven.TestData) string {
		st, err := parse.Statement(d.Input)
		if err != nil {
			t.Fatal(err)
		}
		q, err := planner.Plan(t.Context(), engine.Intent{Statement: st, Source: "shop"})
		if err != nil {
			t.Fatal(err)
		}
		r := state.Request{Kind: q.Kind, Target: q.Target, Args: q.Args, Plan: q.Plan}
		return hash.ReplaceAllString(q.Plan+"\n"+Summary(r).String(), "HASH")
	})
}

// Each input has three lines: a request's kind, its arguments and its plan. The expected summaries are those of release
// d4dfea7a. A "current" plan must also be encoded again byte for byte.
func TestStoredPlansKeepTheirSummaries(t *testing.T) {
	t.Parallel()
	datadriven.RunTest(t, "testdata/stored.test", func(t *testing.T, d *datadriven.TestData) string {
		lines := strings.Split(d.Input, "\n")
		r := state.Request{Kind: state.Kind(lines[0]), Target: state.Target{Name: "next", Agent: "a1"}, Plan: lines[2]}
		if err := json.Unmarshal([]byte(lines[1]), &r.Args); err != nil {
			t.Fatal(err)
		}
		if d.Cmd == "current" {
			checkEncoding(t, r)
		}
		return Summary(r).String()
	})
}

func checkEncoding(t *testing.T, r state.Request) {
	t.Helper()
	decoded, _, err := decodePlan(r)
	if err != nil {
		t.Fatal(err)
	}
	if alteration, ok := decoded.(*plan.Alteration); ok {
		alteration.Set = maps.Clone(r.Args)
		delete(alteration.Set, state.ArgRebuild)
	}
	if got, err := json.Marshal(decoded); err != nil || string(got) != r.Plan {
		t.Errorf("%T is encoded as\n%s, %v; want\n%s", decoded, got, err, r.Plan)
	}
}

func TestEveryKindHasAPlanTypeAndAnExample(t *testing.T) {
	t.Parallel()
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	examples := read("testdata/statements.test") + read("testdata/stored.test")
	kinds := regexp.MustCompile(`Kind += "(.+?)"`).FindAllStringSubmatch(read("../../cluster/state/kinds.go"), -1)
	if len(kinds) < 40 {
		t.Fatalf("found %d kinds, want at least 40", len(kinds))
	}

	for _, match := range kinds {
		kind := match[1]
		if emptyPlan(state.Kind(kind)) == nil {
			t.Errorf("%s has no plan type", kind)
		}
		if !strings.Contains(examples, "\n"+kind) {
			t.Errorf("%s has no example in testdata", kind)
		}
	}
}

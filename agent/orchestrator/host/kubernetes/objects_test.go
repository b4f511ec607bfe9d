package kubernetes

import (
	"encoding/json"
	"flag"
	"os"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/host/kubernetes/api"
	"foreshadow/agent/orchestrator/host/kubernetes/kubetest"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

// agentManifest is a pod as a StatefulSet in the release's namespace makes it.
const agentManifest = `{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "NAME", "namespace": "default",
  "labels": {"app": "foreshadow", "statefulset.kubernetes.io/pod-name": "NAME"},
  "ownerReferences": [{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "foreshadow", "uid": "u1", "controller": true}]},
  "spec": {"imagePullSecrets": [{"name": "registry"}],
    "containers": [{"name": "primary", "image": "postgres:17", "ports": [{"containerPort": 5432}]}],
    "initContainers": [{"name": "foreshadow", "image": "foreshadow:2", "ports": [{"containerPort": 6543}]}]}}`

func TestObjectsMatchTheGoldenFile(t *testing.T) {
	t.Parallel()
	cluster := kubetest.InMemory(t)
	client, err := api.New(cluster.Kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}

	var agent api.Object
	if err := json.Unmarshal([]byte(strings.ReplaceAll(agentManifest, "NAME", host)), &agent); err != nil {
		t.Fatal(err)
	}
	c := New(Options{Client: client, Agent: "a1", Major: 17, Image: PrimaryImage, StorageClass: "fast", PriorityClass: "low"})
	if err := client.Apply(t.Context(), c.pods(), host, agent); err != nil {
		t.Fatal(err)
	}

	place, err := c.Place(t.Context(), 5<<30)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Create(t.Context(), Instance{Name: "_next$", Place: place, CPU: 2, Memory: 1 << 30,
		Settings: map[string]string{"work_mem": "4MB"}}); err != nil {
		t.Fatal(err)
	}

	var out strings.Builder
	for _, path := range cluster.Paths() {
		if strings.Contains(path, "/pods/") {
			continue
		}
		o := cluster.Object(path)
		delete(o["metadata"].(api.Object), "creationTimestamp")
		if data, ok := o["data"].(api.Object); ok {
			for name := range data {
				data[name] = "..."
			}
		}
		text, err := json.MarshalIndent(o, "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		out.WriteString(path + "\n" + strings.ReplaceAll(string(text), host, "HOST") + "\n\n")
	}

	const golden = "testdata/objects.txt"
	if *rewrite {
		if err := os.WriteFile(golden, []byte(out.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil || string(want) != out.String() {
		t.Errorf("the objects differ from the golden file (%v); -rewrite would store:\n%s", err, out.String())
	}
}

package e2e

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/kubernetes/kubetest"
	"foreshadow/agent/postgres/pgtest"
)

// TestKubernetesCluster installs the chart with three agents. They form a cluster by themselves, decide, and go on
// deciding after all their pods have been deleted and have come back with other addresses.
func TestKubernetesCluster(t *testing.T) {
	plane := kubetest.Start(t)
	if os.Getuid() != 0 {
		t.Fatal("needs root: each agent sees a hosts file of its own")
	}
	primary := pgtest.Start(t)
	preparePrimary(t, primary, []string{"shop"})
	k := &kubelet{plane: plane, namespace: "databases", dir: openDir(t), running: map[string]*podProcess{}}
	plane.Node(t, "one")
	plane.Apply(t, "/api/v1/namespaces/databases", `{apiVersion: v1, kind: Namespace, metadata: {name: databases,
  labels: {pod-security.kubernetes.io/enforce: restricted}}}`)
	for i := range 3 {
		plane.Apply(t, fmt.Sprintf("/api/v1/persistentvolumes/disk-%d", i), fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume,
  metadata: {name: disk-%d}, spec: {capacity: {storage: 50Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /none}}}`, i))
	}
	k.secret(t, "primary", "password", "secret of the agent\n")
	users := filepath.Join(k.dir, "users")
	for _, u := range [][]string{{"alice", "--account", "data_owner"}, {"bob", "--account", "platform_owner"}} {
		foreshadow(t, "secret of "+u[0]+"\n", append([]string{"passwd", "--file", users}, u...)...)
	}
	lines, err := os.ReadFile(users)
	if err != nil {
		t.Fatal(err)
	}
	k.secret(t, "users", "users", string(lines))

	helm(t, plane, "install", "shops", "../../deploy/helm/foreshadow", "-n", "databases", "--set", fmt.Sprintf(
		"replicas=3,usersSecret=users,source.secret=primary,source.host=%s,source.port=%d,source.database=shop,settings.shadow.memory=256MB",
		primary.SocketDir(), primary.Port()))
	k.settle(t, 3)
	first := k.decide(t, "INITIALIZE PREDICTIVE MODEL WITH (quantile = 0.8)")

	for i := range 3 {
		if _, text, err := plane.Do("DELETE", k.path(fmt.Sprintf("pods/shops-foreshadow-%d", i)), nil); err != nil {
			t.Fatalf("%s %v", text, err)
		}
	}
	k.settle(t, 6)
	if state := k.ask(t, 0, "alice", "SELECT state FROM foreshadow.requests WHERE request_id = "+first); state != "EXECUTED" {
		t.Errorf("request %s is %q after the pods came back", first, state)
	}
	k.decide(t, "ALTER PREDICTIVE MODEL SET (quantile = 0.9)")
}

// settle waits until so many pods were started and three are ready, and all three vote.
func (k *kubelet) settle(t *testing.T, started int) {
	t.Helper()
	defer func() {
		if t.Failed() {
			for _, p := range k.running {
				t.Logf("%s at %s:\n%s", p.name, p.address, p.text())
			}
		}
	}()
	eventually(t, 2*time.Minute, fmt.Sprintf("%d pods were started, and three are ready", started), func() bool {
		k.work(t)
		ready := 0
		for _, p := range k.running {
			if p.ready {
				ready++
			}
		}
		return k.started == started && ready == 3
	})
	for i := range 3 {
		eventually(t, time.Minute, "the agents have a leader", func() bool {
			members, err := k.query(t, i, "alice", "SELECT count(*) FILTER (WHERE voter) || ' ' || count(*) FILTER (WHERE leader) FROM foreshadow.cluster_members")
			return err == nil && members == "3 1"
		})
	}
}

// decide has a statement asked for through one agent, approved through the two others, and carried out.
func (k *kubelet) decide(t *testing.T, statement string) string {
	t.Helper()
	id := number.FindString(k.ask(t, 0, "alice", statement))
	for i, login := range []string{"alice", "bob"} {
		k.ask(t, i+1, login, "SHOW REQUEST "+id+"; APPROVE REQUEST "+id)
	}
	eventually(t, time.Minute, "the request is carried out", func() bool {
		return k.ask(t, 0, "alice", "SELECT state FROM foreshadow.requests WHERE request_id = "+id) == "EXECUTED"
	})
	return id
}

func (k *kubelet) ask(t *testing.T, agent int, login, sql string) string {
	t.Helper()
	answer, err := k.query(t, agent, login, sql)
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return answer
}

// query gives the first value that an agent answers to the last of the statements.
func (k *kubelet) query(t *testing.T, agent int, login, sql string) (string, error) {
	t.Helper()
	address := ""
	for _, p := range k.running {
		if strings.HasSuffix(p.name, fmt.Sprintf("-%d", agent)) {
			address = p.address
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	conn, err := pgx.Connect(ctx, fmt.Sprintf("host=%s port=6543 dbname=shop user=%s password='secret of %[2]s' sslmode=require", address, login))
	if err != nil {
		return "", err
	}
	defer conn.Close(ctx)
	results, err := conn.PgConn().Exec(ctx, sql).ReadAll()
	if err != nil || len(results) == 0 || len(results[len(results)-1].Rows) == 0 {
		return "", err
	}
	return string(results[len(results)-1].Rows[0][0]), nil
}

func (k *kubelet) secret(t *testing.T, name, key, text string) {
	t.Helper()
	k.plane.Apply(t, k.path("secrets/"+name), fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %s}, data: {%s: %s}}",
		name, key, base64.StdEncoding.EncodeToString([]byte(text))))
}

// helm runs Helm 4 against the control plane.
func helm(t *testing.T, plane *kubetest.ControlPlane, args ...string) {
	t.Helper()
	cmd := exec.Command(kubetest.Program("helm4"), args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+plane.Kubeconfig, "HELM_CACHE_HOME="+t.TempDir())
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("helm %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

package orchestrator_test

import (
	"context"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/agent/orchestrator/host/kubernetes/api"
	"foreshadow/agent/orchestrator/host/kubernetes/kubetest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/sqlerr"
)

// instanceObject returns the name and the deadline of the only object of a resource type in the agent's namespace.
func instanceObject(t *testing.T, admin *api.Client, kind api.Resource) (name string, deadline time.Duration) {
	t.Helper()
	var found struct {
		Items []struct {
			Metadata struct{ Name string }
			Spec     struct{ ActiveDeadlineSeconds int64 }
		}
	}
	if err := admin.List(within(t), kind, "foreshadow/agent=test", &found); err != nil || len(found.Items) != 1 {
		t.Fatalf("%s = %+v, %v, want one", kind.Plural, found.Items, err)
	}
	return found.Items[0].Metadata.Name, time.Duration(found.Items[0].Spec.ActiveDeadlineSeconds) * time.Second
}

func newClient(t testing.TB, kubeconfig string) *api.Client {
	t.Helper()
	client, err := api.New(kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

//suite:kubernetes
func TestKubernetesPodSurvivesRestartsAndExpires(t *testing.T) {
	t.Parallel()
	p := small(t)
	adminConfig, agentConfig, left := newCluster(t)
	admin, agent := newClient(t, adminConfig), newClient(t, agentConfig)
	options := inKubernetes(t, p, adminConfig, agentConfig, kubernetes.Options{AgentImage: agentImage})
	o := newOrchestrator(t, p, options)
	build(t, o, "next", nil)

	// The next agent removes a copy that was never released.
	if _, err := o.Servers.Copy(within(t), "next"); err != nil {
		t.Fatal(err)
	}
	o = newOrchestrator(t, p, options)
	wantNoAuxiliaryServer(t, o, "next")

	// The loss of the pod ends a rehearsal with an error, and the next pod has the data.
	pods := api.Resource{Version: "v1", Plural: "pods", Namespace: agent.Namespace()}
	podName, _ := instanceObject(t, admin, pods)
	err := o.Servers.WithHostDiskGuard(within(t), "next", func(ctx context.Context) error {
		copied, err := o.Servers.Copy(ctx, "next")
		if err != nil {
			return err
		}
		defer copied.Release()
		if err := admin.Delete(ctx, pods, podName, nil); err != nil {
			return err
		}
		_ = copied.Exec(ctx, inside.Owner, "next", "SELECT pg_sleep(600)") // a rehearsal would count this as a result
		return nil
	})
	if sqlerr.Code(err) != sqlerr.CannotConnectNow {
		t.Errorf("rehearsal in a deleted pod: error = %v, want SQLSTATE 57P03", err)
	}
	pacetest.Eventually(t, "the next pod accepts connections", func() bool {
		conn, err := o.Dial(within(t), "next", "postgres", nil)
		return err == nil && conn.Conn.Close() == nil
	})
	if got := query(t, enter(t, o, "next", "postgres"), "SELECT count(*) FROM children")[0]; got != "1700" {
		t.Errorf("rows in the next pod = %s, want 1700", got)
	}
	wantNoAuxiliaryServer(t, o, "next")

	if err := alter(within(t), o, "next", map[string]string{"ttl": "30 days"}); err != nil {
		t.Fatal(err)
	}
	jobs := api.Resource{Version: "batch/v1", Plural: "jobs", Namespace: agent.Namespace()}
	jobName, deadline := instanceObject(t, admin, jobs)
	if deadline < 30*day || deadline > 30*day+time.Hour {
		t.Errorf("deadline = %v, want just over 30 days", deadline)
	}

	t.Run("without the agent", func(t *testing.T) {
		kubetest.Start(t) // only a real cluster has the controllers
		if err := admin.Patch(within(t), jobs, jobName, object{"spec": object{"activeDeadlineSeconds": 1}}); err != nil {
			t.Fatal(err)
		}
		pacetest.Eventually(t, "the expired objects are deleted", func() bool { return len(left()) == 0 })
	})
}

//suite:kubernetes
func TestKubernetesAcceptsCloudNativePGObjects(t *testing.T) {
	t.Parallel()
	const definition = "clusters.postgresql.cnpg.io"
	p := kubetest.Start(t)
	p.Apply(t, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"+definition, clusterDefinition)
	p.Run(t, "kubectl", "wait", "--for=condition=Established", "crd/"+definition)
	_, agent, left := newCluster(t)
	cluster := kubernetes.New(kubernetes.Options{Client: newClient(t, agent), Agent: "test", Major: 17,
		Operator: kubernetes.CloudNativePG})

	place, err := cluster.Place(within(t), 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := cluster.Create(within(t),
		kubernetes.Instance{Name: "next", Place: place, CPU: 1, Memory: 1 << 30}); err != nil {
		t.Fatal(err, sqlerr.From(err).Detail)
	}
	if err := cluster.Remove(within(t), "next"); err != nil || len(left()) > 0 {
		t.Errorf("objects after Remove = %v, %v, want none", left(), err)
	}
}

package switchover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/host/kubernetes/api"
	"foreshadow/sql/sqlerr"
)

// cloudNativePG switches over as the operator's kubectl plugin does: it sets the target primary in the Cluster's status.
type cloudNativePG struct {
	cluster    string // NAME or NAMESPACE/NAME
	kubeconfig string
}

func (cloudNativePG) names() (manager, command string) { return "CloudNativePG", "kubectl cnpg status" }

func (m cloudNativePG) locate() (c *api.Client, r api.Resource, name string, err error) {
	if c, err = api.New(m.kubeconfig); err != nil {
		return nil, r, "", err
	}
	namespace, name, qualified := strings.Cut(m.cluster, "/")
	if !qualified {
		namespace, name = c.Namespace(), m.cluster
	}
	return c, api.Resource{Version: "postgresql.cnpg.io/v1", Plural: "clusters", Namespace: namespace}, name, nil
}

func (m cloudNativePG) members(ctx context.Context) (c cluster, err error) {
	var object struct {
		Metadata struct{ ResourceVersion string }
		Status   struct {
			CurrentPrimary, TargetPrimary string
			InstanceNames                 []string
			InstancesStatus               struct{ Healthy []string }
			TimelineID                    int32
		}
	}
	client, resource, name, err := m.locate()
	if err == nil {
		err = client.Get(ctx, resource, name, &object)
	}
	if err != nil {
		return c, m.refused(err)
	}

	c.version = object.Metadata.ResourceVersion
	status := object.Status
	for _, pod := range status.InstanceNames {
		one := member{Name: pod, State: "not healthy", Host: pod, Port: 5432, Timeline: status.TimelineID}
		if slices.Contains(status.InstancesStatus.Healthy, pod) {
			one.State = "running"
		}
		if pod == status.CurrentPrimary && pod == status.TargetPrimary { // they differ while the primary changes
			one.Role = "leader"
		}
		c.Members = append(c.Members, one)
	}
	return c, nil
}

// switchOver fails if the Cluster has changed since it was read, so it cannot override a failover.
func (m cloudNativePG) switchOver(ctx context.Context, c cluster, to string) error {
	client, resource, name, err := m.locate()
	if err == nil {
		err = client.PatchStatus(ctx, resource, name, api.Object{"metadata": api.Object{"resourceVersion": c.version},
			"status": api.Object{"targetPrimary": to, "phase": "Switchover in progress", "phaseReason": "Switching over to " + to,
				"targetPrimaryTimestamp": time.Now().UTC().Format("2006-01-02T15:04:05.000000Z07:00")}})
	}
	if api.Is(err, "Conflict") { // the next attempt checks the Cluster again
		return fmt.Errorf("%w: %w", ErrUndecided, err)
	}
	if err == nil || api.IsTransient(err) { // the patch may have been applied
		return err
	}
	return m.refused(err)
}

func (m cloudNativePG) refused(err error) error {
	return sqlerr.New(sqlerr.ObjectNotInState, "the request for CloudNativePG's cluster %q failed: %v", m.cluster, err).
		WithHint("The agent needs the permissions to get the cluster and to patch clusters/status.")
}

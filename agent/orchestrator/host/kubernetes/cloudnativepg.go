package kubernetes

import (
	"context"
	_ "embed" // for go:embed
	"errors"
	"fmt"
	"maps"
	"net/netip"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/orchestrator/host/kubernetes/api"
	"foreshadow/agent/postgres/restore"
)

// CloudNativePG names the operator that can manage instances, each as a Cluster with one pod.
const CloudNativePG = "cloudnativepg"

const (
	operatorAnnotation = "foreshadow/operator" // the operator that manages the pod
	operatorUser       = 26                    // runs PostgreSQL in the operator's images
	// superuser is the operator's role in each instance. The primary's role with the same name is renamed in the
	// instance.
	superuser        = "postgres"
	renamedSuperuser = "foreshadow_postgres"
	// startSetting identifies a set of settings, as startAnnotation does for pods.
	startSetting = "foreshadow.start"
)

var (
	//go:embed adopt.sql
	adoptSQL string
	//go:embed release.sql
	releaseSQL string
)

// operatorEgress describes, for approvers, the additional network access of an operator-managed instance.
const operatorEgress = "the Kubernetes API server; CloudNativePG's manager in the pod needs it, and is a superuser of the instance"

func (c *Cluster) clusters() api.Resource { return c.resource("postgresql.cnpg.io/v1", "clusters") }

// operated reports whether CloudNativePG manages an instance, regardless of the current settings. It reads the network
// policy, which is created first and deleted last.
func (c *Cluster) operated(ctx context.Context, name string) (bool, error) {
	var policy annotated
	err := c.opts.Client.Get(ctx, c.policies(), name, &policy)
	if api.Is(err, "NotFound") {
		err = nil
	}
	return policy.Metadata.Annotations[operatorAnnotation] == CloudNativePG, err
}

// apiServer returns an egress rule for the endpoints of the service "kubernetes". Network policies apply to endpoints,
// not to service addresses.
func (c *Cluster) apiServer(ctx context.Context) (api.Object, error) {
	var slice struct {
		Endpoints []struct{ Addresses []string }
		Ports     []struct{ Port int }
	}
	in := api.Resource{Version: "discovery.k8s.io/v1", Plural: "endpointslices", Namespace: "default"}
	if err := c.opts.Client.Get(ctx, in, "kubernetes", &slice); err != nil {
		return nil, fmt.Errorf("read addresses of the Kubernetes API server: %w", err)
	}

	var to, ports []api.Object
	for _, e := range slice.Endpoints {
		for _, text := range e.Addresses {
			ip, err := netip.ParseAddr(text)
			if err != nil {
				return nil, fmt.Errorf("read addresses of the Kubernetes API server: %w", err)
			}
			to = append(to, api.Object{"ipBlock": api.Object{"cidr": netip.PrefixFrom(ip, ip.BitLen()).String()}})
		}
	}

	for _, p := range slice.Ports {
		ports = append(ports, api.Object{"protocol": "TCP", "port": p.Port})
	}
	if to == nil || ports == nil { // an empty list would allow everything
		return nil, errors.New("the service \"kubernetes\" has no endpoints for the Kubernetes API server")
	}
	return api.Object{"to": to, "ports": ports}, nil
}

// Parameters returns the settings for the Cluster object.
func (o *objects) Parameters() map[string]string {
	all := maps.Clone(o.Settings)
	maps.Copy(all, map[string]string{startSetting: o.Start, "min_wal_size": "32MB", "wal_keep_size": "0"})
	return all
}

// operatorLoading removes the bulk-load settings that do not work under the operator: its instance manager needs WAL,
// and nothing syncs the files before the final restart.
func operatorLoading(loading map[string]string) {
	for _, name := range []string{"fsync", "full_page_writes", "wal_level", "max_wal_senders"} {
		delete(loading, name)
	}
}

// loaded reports whether the operator's server runs with the settings identified by start. An empty start matches any.
func (s *Server) loaded(ctx context.Context, start string) (ok bool) {
	role := inside.Owner
	if start == loadingStart { // adopt has not run yet
		role = superuser
	}
	conn, err := s.connect(ctx, role)
	if err != nil {
		return false
	}
	defer conn.Close(context.WithoutCancel(ctx))
	const sql = `SELECT $1 IN ('', current_setting($2, true)) AND NOT EXISTS (SELECT FROM pg_settings WHERE pending_restart)`
	return conn.QueryRow(ctx, sql, start, startSetting).Scan(&ok) == nil && ok
}

// adopt makes a new operator-managed server match other instances: the bootstrap superuser becomes inside.Owner, and
// "postgres" becomes a role that the primary's schema may use.
func (s *Server) adopt(ctx context.Context) error {
	conn, err := s.connect(ctx, superuser)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return restore.Exec(ctx, conn.PgConn(), adoptSQL)
}

// connect opens a session without renaming the operator's role.
func (s *Server) connect(ctx context.Context, role string) (*pgx.Conn, error) {
	return (&inside.Server{Config: s.config}).ConnectAs(ctx, role, "postgres")
}

// phase returns the operator's status text for an instance that has no pod yet.
func (s *Server) phase(ctx context.Context) string {
	var cluster struct {
		Status struct{ Phase, PhaseReason string }
	}
	if err := s.cluster.opts.Client.Get(ctx, s.cluster.clusters(), s.name, &cluster); err != nil || cluster.Status.Phase == "" {
		return "CloudNativePG has not seen the instance yet"
	}
	return cluster.Status.Phase + ": " + cluster.Status.PhaseReason
}

package kubernetes

import (
	"context"
	_ "embed" // for go:embed
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"strconv"
	"strings"

	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/orchestrator/kubernetes/api"

	"github.com/jackc/pgx/v5"
)

// CloudNativePG names the operator that can manage instances, each as a Cluster with one pod.
const CloudNativePG = "cloudnativepg"

const (
	operatorAnnotation = "foreshadow/operator" // the operator that manages the pod
	operatorUser       = 26                    // runs PostgreSQL in the operator's images
	statusPort         = 8000                  // port of the operator's instance manager
	// superuser is the operator's role in each instance. The primary's role with the same name is renamed in the
	// instance.
	superuser        = "postgres"
	renamedSuperuser = "foreshadow_postgres"
	// placeholderName names the role and the database that the operator always creates.
	placeholderName = "foreshadow_unused"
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
	var policy struct {
		Metadata struct{ Annotations map[string]string }
	}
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

// cluster returns the Cluster object. The operator restarts PostgreSQL when a setting requires it.
func (o *objects) cluster(s size, settings map[string]string, start string) api.Object {
	parameters := maps.Clone(settings)
	maps.Copy(parameters, map[string]string{startSetting: start, "min_wal_size": "32MB", "wal_keep_size": "0"})
	storage := api.Object{"size": strconv.FormatInt(o.place.Volume, 10)}
	if o.place.StorageClass != "" {
		storage["storageClass"] = o.place.StorageClass
	}
	spec := api.Object{
		"instances": 1, "imageName": o.place.Image, "storage": storage, "resources": s.resources(),
		"enableSuperuserAccess": false, "enablePDB": false, "smartShutdownTimeout": 1,
		"bootstrap": api.Object{"initdb": api.Object{"database": placeholderName, "owner": placeholderName, "encoding": "UTF8",
			"localeCollate": "C.UTF-8", "localeCType": "C.UTF-8"}},
		"certificates": api.Object{"serverCASecret": o.name, "serverTLSSecret": o.name, "clientCASecret": o.name,
			"replicationTLSSecret": o.name},
		"postgresql": api.Object{"parameters": parameters, "pg_hba": []string{strings.TrimSpace(hba), "host all all all reject"}},
	}
	if o.agentPod != nil && o.agentPod.Spec.ImagePullSecrets != nil {
		spec["imagePullSecrets"] = o.agentPod.Spec.ImagePullSecrets
	}
	if o.place.PriorityClass != "" {
		spec["priorityClassName"] = o.place.PriorityClass
	}
	return o.object("postgresql.cnpg.io/v1", "Cluster", api.Object{"spec": spec})
}

// operatorLoading removes the bulk-load settings that do not work under the operator: its instance manager needs WAL,
// and nothing syncs the files before the final restart.
func operatorLoading(loading map[string]string) {
	for _, name := range []string{"fsync", "full_page_writes", "wal_level", "max_wal_senders"} {
		delete(loading, name)
	}
}

// loaded reports whether the operator's server runs with the settings identified by start. An empty start matches any.
func (s *Server) loaded(ctx context.Context, start string) (ok bool, err error) {
	role := inside.Owner
	if start == loadingStart { // adopt has not run yet
		role = superuser
	}
	cfg, err := s.config(role, "postgres")
	if err != nil {
		return false, err
	}
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return false, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	err = conn.QueryRow(ctx, `SELECT $1 IN ('', current_setting($2, true)) AND NOT EXISTS (SELECT FROM pg_settings WHERE pending_restart)`,
		start, startSetting).Scan(&ok)
	return ok, err
}

// adopt makes a new operator-managed server match other instances: the bootstrap superuser becomes inside.Owner, and
// "postgres" becomes a role that the primary's schema may use.
func (s *Server) adopt(ctx context.Context) error {
	cfg, err := s.config(superuser, "postgres")
	if err != nil {
		return err
	}
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	_, err = conn.PgConn().Exec(ctx, adoptSQL).ReadAll()
	return err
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

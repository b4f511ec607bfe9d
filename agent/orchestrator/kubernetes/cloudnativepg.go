package kubernetes

import (
	"context"
	_ "embed" // statements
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

// CloudNativePG is the operator to which instances can be left: each is then a Cluster of one pod.
const CloudNativePG = "cloudnativepg"

const (
	operatorAnnotation = "foreshadow/operator" // who runs the instance's pod
	operatorUser       = 26                    // runs PostgreSQL in the operator's images
	statusPort         = 8000                  // of the operator's manager in each pod
	// superuser is the operator's in each instance. The primary's role of that name is called renamed there.
	superuser = "postgres"
	renamed   = "foreshadow_postgres"
	// unused is a role and a database that the operator makes.
	unused = "foreshadow_unused"
	// startSetting tells settings apart, as startAnnotation does with pods.
	startSetting = "foreshadow.start"
)

var (
	//go:embed adopt.sql
	adoptSQL string
	//go:embed release.sql
	releaseSQL string
)

// reaches is what people approve besides what holds for every instance.
const reaches = "the Kubernetes API server; CloudNativePG's manager in the pod needs it, and is a superuser of the instance"

func (c *Cluster) clusters() api.Resource { return c.resource("postgresql.cnpg.io/v1", "clusters") }

// operated says whether an instance is left to CloudNativePG, whatever the settings say now. Its network policy knows,
// which is there first and goes last.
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

// apiServer is an egress rule for the addresses behind the service "kubernetes": network policies apply to these.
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
		return nil, errors.New("the service \"kubernetes\" names no address of the Kubernetes API server")
	}
	return api.Object{"to": to, "ports": ports}, nil
}

// cluster leaves PostgreSQL to the operator, which restarts it when settings need that.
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
		"bootstrap": api.Object{"initdb": api.Object{"database": unused, "owner": unused, "encoding": "UTF8",
			"localeCollate": "C.UTF-8", "localeCType": "C.UTF-8"}},
		"certificates": api.Object{"serverCASecret": o.name, "serverTLSSecret": o.name, "clientCASecret": o.name,
			"replicationTLSSecret": o.name},
		"postgresql": api.Object{"parameters": parameters, "pg_hba": []string{strings.TrimSpace(hba), "host all all all reject"}},
	}
	if o.by != nil && o.by.Spec.ImagePullSecrets != nil {
		spec["imagePullSecrets"] = o.by.Spec.ImagePullSecrets
	}
	if o.place.PriorityClass != "" {
		spec["priorityClassName"] = o.place.PriorityClass
	}
	return o.object("postgresql.cnpg.io/v1", "Cluster", api.Object{"spec": spec})
}

// operatorLoading takes back settings for loading that the operator's pods do not bear: its manager needs the log,
// and nothing flushes the files before the last restart.
func operatorLoading(loading map[string]string) {
	for _, name := range []string{"fsync", "full_page_writes", "wal_level", "max_wal_senders"} {
		delete(loading, name)
	}
}

// loaded says whether the operator's server runs with the settings of a start, or of any if it is empty.
func (s *Server) loaded(ctx context.Context, start string) (ok bool, err error) {
	role := inside.Owner
	if start == loadingStart { // adopt comes later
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

// adopt makes a new server of the operator's like all instances: its first superuser is inside.Owner, and "postgres" a role
// that the primary's schema may use.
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

// phase is what the operator says of an instance that has no pod yet.
func (s *Server) phase(ctx context.Context) string {
	var cluster struct {
		Status struct{ Phase, PhaseReason string }
	}
	if err := s.cluster.opts.Client.Get(ctx, s.cluster.clusters(), s.name, &cluster); err != nil || cluster.Status.Phase == "" {
		return "CloudNativePG has not seen the instance yet"
	}
	return cluster.Status.Phase + ": " + cluster.Status.PhaseReason
}

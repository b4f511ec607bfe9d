package kubernetes

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/orchestrator/host/remote"
	"foreshadow/sql/sqlerr"
)

// ErrSQLOnly is the result of all that needs the files or processes of a pod in which PostgreSQL runs by itself.
var ErrSQLOnly = sqlerr.New(sqlerr.FeatureNotSupported, "the instance's pod gives no access to its files and processes").
	WithDetail("This applies to pods of CloudNativePG, of an earlier version, and of an agent outside the cluster " +
		"without instances.agent-image.").
	WithHint("Create the instance again with other settings, or with backend = local.")

// sqlOnlyHost is a pod without Place.AgentImage. Its only server has the instance's name.
type sqlOnlyHost struct {
	host.Host // refuses every call
	instance  string
	server    *sqlOnlyServer
}

func newSQLOnlyHost(pod *Server, instance string) host.Host {
	refusing := remote.NewHost(func(context.Context) (net.Conn, error) { return nil, ErrSQLOnly })
	server := &sqlOnlyServer{Control: refusing.Control(instance), pod: pod}
	server.Server = &inside.Server{Config: server.ConnConfig, Log: pod.cluster.opts.Log}
	return sqlOnlyHost{refusing, instance, server}
}

func (h sqlOnlyHost) Control(name string) host.Control {
	if name == h.instance {
		return h.server
	}
	return h.Host.Control(name)
}

func (h sqlOnlyHost) Servers(context.Context) ([]string, error) { return []string{h.instance}, nil }

// Disk reports no limit, because only max_size can be enforced.
func (h sqlOnlyHost) Disk(context.Context) (host.Disk, error) {
	return host.Disk{Free: math.MaxInt64}, nil
}

// sqlOnlyServer is created, started and restarted by Kubernetes.
type sqlOnlyServer struct {
	host.Control // refuses every call
	*inside.Server
	pod *Server

	mu       sync.Mutex // guards the fields below
	bytes    int64
	measured time.Time
}

func (s *sqlOnlyServer) ConnConfig(role, database string) (*pgx.ConnConfig, error) {
	if s.pod.operated && role == superuser {
		role = renamedSuperuser
	}
	return s.pod.config(role, database)
}

func (s *sqlOnlyServer) Create(context.Context, host.Spec) error { return nil }

func (s *sqlOnlyServer) Start(context.Context, host.Spec) error { return nil }

func (s *sqlOnlyServer) Status(context.Context) (host.Status, error) {
	return host.Status{Running: true}, nil
}

func (s *sqlOnlyServer) EndLoading(ctx context.Context, spec host.Spec) error {
	if s.pod.operated {
		if err := s.Exec(ctx, inside.Owner, "postgres", releaseSQL); err != nil {
			return fmt.Errorf("restore the operator's role: %w", err)
		}
	}
	settings := maps.Clone(spec.Settings)
	settings["max_wal_size"] = s.pod.objects.maxWALSize(1 << 30) // PostgreSQL's default

	s.mu.Lock() // blocks Size during the restart
	defer s.mu.Unlock()
	if err := s.pod.apply(ctx, "ready", settings); err != nil {
		return err
	}
	return s.pod.ready(ctx, "ready")
}

// Size returns the size of the databases and the WAL. The result is cached for five seconds.
func (s *sqlOnlyServer) Size(ctx context.Context, _ string) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.measured) < 5*time.Second {
		return s.bytes, nil
	}
	conn, err := s.Connect(ctx, "postgres")
	if err != nil {
		return 0, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	err = conn.QueryRow(ctx, `SELECT (SELECT sum(pg_database_size(oid)) FROM pg_database)::bigint
		+ (SELECT coalesce(sum(size), 0) FROM pg_ls_waldir())::bigint`).Scan(&s.bytes)
	if err == nil {
		s.measured = time.Now()
	}
	return s.bytes, err
}

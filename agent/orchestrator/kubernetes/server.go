package kubernetes

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/orchestrator/kubernetes/api"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

// Instance specifies an instance to create.
type Instance struct {
	Name     string
	Place    Place
	CPU      int
	Memory   int64 // bytes
	Settings map[string]string
	Locales  []string          // compiled in the pod if its image lacks one
	OnWait   func(text string) // receives the reason why the pod is waiting
}

// Server is one instance's PostgreSQL.
type Server struct {
	*inside.Server
	cluster   *Cluster
	name, pod string
	operated  bool // managed by CloudNativePG
	identity  *tls.Config
	objects   *objects // nil after Open
	onWait    func(string)
	address   atomic.Pointer[string] // last known pod IP
	buildPod  string                 // UID of the pod in which the build began

	mu       sync.Mutex // guards the fields below
	bytes    int64
	measured time.Time
}

// loadingStart identifies the bulk-load settings.
const loadingStart = "loading"

// startTimeout is generous because the cluster may first have to add a node and pull the image.
const startTimeout = 10 * time.Minute

// Create creates an instance with bulk-load settings, replacing any remains of an earlier one. The caller must then
// call Wait, or Remove after a failure.
func (c *Cluster) Create(ctx context.Context, i Instance) (*Server, error) {
	if err := c.Remove(ctx, i.Name); err != nil {
		return nil, err
	}
	o, err := c.describe(ctx, i)
	if err != nil {
		return nil, err
	}
	kinds := []api.Resource{c.policies(), c.secrets()}
	if !o.Operated() { // the operator creates the claim itself
		kinds = append(kinds, c.claims())
	}
	for _, kind := range kinds {
		if err := c.apply(ctx, kind, o); err != nil {
			return nil, err
		}
	}
	s, err := c.server(o.Name, o.Operated(), o.Keys)
	if err != nil {
		return nil, err
	}
	s.objects, s.onWait = o, i.OnWait
	loading := inside.BulkLoadSettings(i.Settings, i.Memory)
	loading["maintenance_work_mem"] = loading["work_mem"] // more could exceed the pod's memory limit
	loading["max_wal_size"] = i.Place.maxWALSize(4 << 30)
	if s.operated {
		operatorLoading(loading)
	}
	return s, s.apply(ctx, loadingStart, loading)
}

// describe returns the values for a new instance's objects, with new keys.
func (c *Cluster) describe(ctx context.Context, i Instance) (*objects, error) {
	name := c.object(i.Name)
	o := &objects{Place: i.Place, Name: name, Instance: i.Name, Major: c.opts.Major, CPU: i.CPU, Memory: i.Memory,
		Labels: map[string]string{"app.kubernetes.io/managed-by": "foreshadow", agentLabel: c.opts.Agent,
			"app.kubernetes.io/component": "predictive-instance", objectLabel: name}}
	for _, name := range i.Locales {
		if l, ok := postgres.ParseLocale(name); ok {
			o.Locales += l.Name + " " + l.Source + " " + l.Charmap + "\n"
		}
	}

	agent, err := c.agent(ctx)
	if err != nil {
		return nil, err
	}
	if agent != nil { // an agent outside the cluster has no known address, so only its certificate restricts access
		o.Owners, o.Peers, o.PullSecrets = agent.owners(o.Namespace), agent.peers(), agent.Spec.ImagePullSecrets
	}
	if !o.Operated() {
		o.Keys, err = newKeys(time.Now())
	} else if o.Egress, err = c.apiServer(ctx); err == nil {
		o.Keys, err = operatorKeys(time.Now())
	}
	return o, err
}

// Wait returns when a new instance accepts connections.
func (s *Server) Wait(ctx context.Context) error {
	if err := s.ready(ctx, loadingStart); err != nil || !s.operated {
		return err
	}
	return s.adopt(ctx)
}

// apply creates or updates an object. It retries transient errors, so that an API server outage does not abort a long
// build.
func (c *Cluster) apply(ctx context.Context, kind api.Resource, o *objects) error {
	object, err := o.render(kind)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	err = poll(ctx, func() (bool, error) {
		err := c.opts.Client.Apply(ctx, kind, o.Name, object)
		return err == nil, err
	})
	return rejectionError(kind, err)
}

// rejectionError converts a rejection by the API server, such as an exceeded quota, to an error for the user.
func rejectionError(kind api.Resource, err error) error {
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		return err
	}
	return sqlerr.New(sqlerr.ObjectNotInState, "Kubernetes refused to create %s in namespace %q", kind.Plural, kind.Namespace).
		WithDetail("%s", e.Message).WithHint("Check the agent's role and the namespace's quota and policies.")
}

// Open finds the server of a ready instance. It does not wait for the pod: connections fail with its reason.
func (c *Cluster) Open(ctx context.Context, instance string) (*Server, error) {
	var secret struct{ Data keys }
	name := c.object(instance)
	if err := c.opts.Client.Get(ctx, c.secrets(), name, &secret); err != nil {
		return nil, err
	}
	operated, err := c.operated(ctx, name)
	if err != nil {
		return nil, err
	}
	s, err := c.server(name, operated, secret.Data)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (c *Cluster) server(name string, operated bool, k keys) (*Server, error) {
	identity, err := k.client()
	if err != nil {
		return nil, err
	}
	s := &Server{cluster: c, name: name, pod: podName(name, operated), operated: operated, identity: identity,
		onWait: func(string) {}}
	s.Server = &inside.Server{Log: c.opts.Log, Config: func(role, database string) (*pgx.ConnConfig, error) {
		if s.operated && role == superuser {
			role = renamedSuperuser
		}
		return s.config(role, database)
	}}
	return s, nil
}

func (s *Server) config(role, database string) (*pgx.ConnConfig, error) {
	cfg, err := pgx.ParseConfig("host=" + inside.ServerName + " port=" + strconv.Itoa(port) + " sslmode=disable")
	if err != nil {
		return nil, err
	}
	cfg.User, cfg.Database, cfg.Password, cfg.TLSConfig = role, database, "", s.identity
	cfg.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
	cfg.DialFunc = s.dial
	return cfg, nil
}

// dial connects to the pod's current IP address, which changes with each start. If the API server is unavailable, it
// uses the last known address.
func (s *Server) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	asking, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var p pod
	err := s.cluster.opts.Client.Get(asking, s.cluster.pods(), s.pod, &p)
	if err == nil {
		s.address.Store(&p.Status.PodIP)
	}
	ip := s.address.Load()
	switch {
	case api.Is(err, "NotFound"):
		reason, _ := s.noPod(asking, false)
		return nil, s.errNotRunning(reason)
	case err != nil && (ip == nil || !api.IsTransient(err)):
		return nil, err
	case *ip == "":
		return nil, s.errNotRunning(p.waitReason())
	}

	unready := err == nil && !p.runs("")
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, net.JoinHostPort(*ip, strconv.Itoa(port)))
	if err != nil && unready {
		return nil, s.errNotRunning(p.waitReason())
	}
	return conn, err
}

func (s *Server) kind() api.Resource {
	if s.operated {
		return s.cluster.clusters()
	}
	return s.cluster.statefulSets()
}

func (s *Server) apply(ctx context.Context, start string, settings map[string]string) error {
	s.buildPod = "" // new settings replace the pod
	s.objects.Start, s.objects.Settings = start, settings
	return s.cluster.apply(ctx, s.kind(), s.objects)
}

// Finish locks the instance down, and gives it its final settings.
func (s *Server) Finish(ctx context.Context, database string, d restore.Database, approvers inside.Approvers,
	settings map[string]string) error {
	if err := s.LockDown(ctx, database, d, approvers); err != nil {
		return err
	}
	if err := s.ExtendFiles(ctx, database); err != nil {
		return err
	}
	if s.operated {
		if err := s.Exec(ctx, inside.Owner, "postgres", releaseSQL); err != nil {
			return fmt.Errorf("restore the operator's role: %w", err)
		}
	}
	settings = maps.Clone(settings)
	settings["max_wal_size"] = s.objects.maxWALSize(1 << 30) // PostgreSQL's default
	s.mu.Lock()                                              // blocks Size during the restart
	defer s.mu.Unlock()
	if err := s.apply(ctx, "ready", settings); err != nil {
		return err
	}
	return s.ready(ctx, "ready")
}

// Running always returns true, because Kubernetes restarts the pod.
func (s *Server) Running() bool { return true }

// Stop does nothing, because the instance outlives the agent's process.
func (s *Server) Stop(context.Context) error { return nil }

// Size returns the size of the databases and the WAL. The result is cached for five seconds.
func (s *Server) Size(ctx context.Context) (int64, error) {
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

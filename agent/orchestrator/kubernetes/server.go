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
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

// Instance says what to make.
type Instance struct {
	Name     string
	Place    Place
	CPU      int
	Memory   int64 // bytes
	Settings map[string]string
	Tell     func(text string) // what the pod waits for; may be nil
}

// Server is one instance's PostgreSQL.
type Server struct {
	*inside.Server
	cluster   *Cluster
	name, pod string
	operated  bool // by CloudNativePG
	identity  *tls.Config
	objects   *objects // nil for one that was found
	size      size
	tell      func(string)
	address   atomic.Pointer[string] // of the pod, when it was last seen

	mu       sync.Mutex // guards what follows
	bytes    int64
	measured time.Time
}

// loadingStart is the start of a server that is being filled.
const loadingStart = "loading"

// patience is how long a pod may take to run: a cluster may first have to add a node and fetch the image.
const patience = 10 * time.Minute

// Create makes an instance with settings for loading, in place of what is left of an earlier one. Wait must follow, and
// Remove cleans up after a failure.
func (c *Cluster) Create(ctx context.Context, i Instance) (*Server, error) {
	if err := c.Remove(ctx, i.Name); err != nil {
		return nil, err
	}
	agent, err := c.agent(ctx)
	if err != nil {
		return nil, err
	}
	o := &objects{name: c.object(i.Name), instance: i.Name, agent: c.opts.Agent, place: i.Place, by: agent}
	k, err := c.prepare(ctx, o)
	if err != nil {
		return nil, err
	}
	s, err := c.server(o.name, o.operated(), k)
	if err != nil {
		return nil, err
	}
	s.objects, s.size, s.tell = o, size{i.CPU, i.Memory}, i.Tell
	loading := inside.Loading(i.Settings, i.Memory)
	loading["maintenance_work_mem"] = loading["work_mem"] // more would end the pod at its limit
	loading["max_wal_size"] = i.Place.logSize(4 << 30)
	if s.operated {
		operatorLoading(loading)
	}
	return s, s.apply(ctx, loadingStart, loading)
}

// prepare makes what the pod needs before it starts.
func (c *Cluster) prepare(ctx context.Context, o *objects) (k keys, err error) {
	if o.operated() {
		if o.egress, err = c.apiServer(ctx); err != nil {
			return nil, err
		}
		k, err = operatorKeys(time.Now())
	} else {
		k, err = newKeys(time.Now())
	}
	if err != nil {
		return nil, err
	}
	type step struct {
		kind   api.Resource
		object api.Object
	}
	steps := []step{{c.policies(), o.policy()}, {c.secrets(), o.secret(k)}}
	if !o.operated() { // which makes a claim of its own
		steps = append(steps, step{c.claims(), o.claim()})
	}
	for _, step := range steps {
		if err := c.apply(ctx, step.kind, o.name, step.object); err != nil {
			return nil, err
		}
	}
	return k, nil
}

// Wait returns when a new instance accepts connections.
func (s *Server) Wait(ctx context.Context) error {
	if err := s.ready(ctx, loadingStart); err != nil || !s.operated {
		return err
	}
	return s.adopt(ctx)
}

// apply makes or changes an object. An API server that is away for a while does not end a build of hours.
func (c *Cluster) apply(ctx context.Context, kind api.Resource, name string, object api.Object) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := poll(ctx, func() (bool, error) {
		err := c.opts.Client.Apply(ctx, kind, name, object)
		return err == nil, err
	})
	return refused(kind, err)
}

// refused explains what the API server does not accept, such as a quota that is used up.
func refused(kind api.Resource, err error) error {
	var e *api.Error
	if !errors.As(err, &e) {
		return err
	}
	return sqlerr.New(sqlerr.ObjectNotInState, "Kubernetes refuses to make %s in namespace %q", kind.Plural, kind.Namespace).
		WithDetail("%s", e.Message).WithHint("The agent's role, the namespace's quota and its policies decide what it may make there.")
}

// Open finds the server of a ready instance and waits for its pod.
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
	return s, s.ready(ctx, "")
}

func (c *Cluster) server(name string, operated bool, k keys) (*Server, error) {
	identity, err := k.client()
	if err != nil {
		return nil, err
	}
	s := &Server{cluster: c, name: name, pod: podName(name, operated), operated: operated, identity: identity,
		tell: func(string) {}}
	s.Server = &inside.Server{Log: c.opts.Log, Config: func(role, database string) (*pgx.ConnConfig, error) {
		if s.operated && role == superuser {
			role = renamed
		}
		return s.config(role, database)
	}}
	return s, nil
}

// config says how to connect under a role of the server.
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

// dial connects to the pod at the address that it has now: another one after each start. While the API server is away,
// the last one that was seen has to do.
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
	case err != nil && (ip == nil || !api.Away(err)):
		return nil, err
	case *ip == "":
		return nil, fmt.Errorf("pod %q does not run: %s", s.pod, p.trouble())
	}
	return (&net.Dialer{}).DialContext(ctx, network, net.JoinHostPort(*ip, strconv.Itoa(port)))
}

// kind is that of the object that runs the server.
func (s *Server) kind() api.Resource {
	if s.operated {
		return s.cluster.clusters()
	}
	return s.cluster.statefulSets()
}

// apply starts the server, or restarts it with other settings.
func (s *Server) apply(ctx context.Context, start string, settings map[string]string) error {
	var object api.Object
	if s.operated {
		object = s.objects.cluster(s.size, settings, start)
	} else {
		object = s.objects.statefulSet(s.cluster.opts.Major, s.size, settings, start)
	}
	return s.cluster.apply(ctx, s.kind(), s.name, object)
}

// Finish locks the instance down, and gives it its final settings.
func (s *Server) Finish(ctx context.Context, database string, d restore.Database, approvers inside.Approvers,
	settings map[string]string) error {
	if err := s.Lock(ctx, database, d, approvers); err != nil {
		return err
	}
	if err := s.Lengthen(ctx, database); err != nil {
		return err
	}
	if s.operated {
		if err := s.Exec(ctx, inside.Owner, "postgres", releaseSQL); err != nil {
			return fmt.Errorf("give the operator its role back: %w", err)
		}
	}
	settings = maps.Clone(settings)
	settings["max_wal_size"] = s.objects.place.logSize(1 << 30) // PostgreSQL's default
	s.mu.Lock()                                                 // nobody measures it while it is away
	defer s.mu.Unlock()
	if err := s.apply(ctx, "ready", settings); err != nil {
		return err
	}
	return s.ready(ctx, "ready")
}

// Running says that a pod that ends is replaced without our help.
func (s *Server) Running() bool { return true }

// Stop leaves the instance to the cluster, in which it outlives the agent's process.
func (s *Server) Stop(context.Context) error { return nil }

// Size is what the databases and the log take. It is measured at most every five seconds.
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
	s.measured = time.Now()
	return s.bytes, err
}

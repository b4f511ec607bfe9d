package kubernetes

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/orchestrator/host/kubernetes/api"
	"foreshadow/agent/orchestrator/host/remote"
	"foreshadow/agent/postgres"
	"foreshadow/sql/sqlerr"
)

// Instance specifies an instance to create.
type Instance struct {
	Name     string
	Place    Place
	CPU      int
	Memory   int64 // bytes
	Settings map[string]string
	Locales  []string // compiled in the pod if its image lacks one
	TTL      time.Duration
	OnWait   func(text string) // receives the reason why the pod is waiting
}

// Server is an instance's pod, as the host of its PostgreSQL servers.
type Server struct {
	host.Host
	cluster   *Cluster
	name, pod string
	operated  bool // managed by CloudNativePG
	hosted    bool // runs ServeHost
	identity  *tls.Config
	objects   *objects // nil after Open
	onWait    func(string)
	address   atomic.Pointer[string] // last known pod IP
	buildPod  string                 // UID of the pod in which the build began
}

// loadingStart identifies the bulk-load settings.
const loadingStart = "loading"

// startTimeout is generous because the cluster may first have to add a node and pull the image.
const startTimeout = 10 * time.Minute

// Create creates an instance's objects, replacing any remains of an earlier one. The caller must then
// call Wait, or Remove after a failure.
func (c *Cluster) Create(ctx context.Context, i Instance) (*Server, error) {
	if err := c.Remove(ctx, i.Name); err != nil {
		return nil, err
	}
	o, err := c.describe(ctx, i)
	if err != nil {
		return nil, err
	}
	if err := c.createTimer(ctx, o, i.TTL); err != nil {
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
	s, err := c.server(i.Name, i.Place, o.Keys)
	if err != nil {
		return nil, err
	}
	s.objects, s.onWait = o, i.OnWait
	if s.hosted {
		return s, s.apply(ctx, loadingStart, nil)
	}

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
func (c *Cluster) Open(ctx context.Context, instance string, p Place) (*Server, error) {
	var secret struct{ Data keys }
	name := c.object(instance)
	if err := c.opts.Client.Get(ctx, c.secrets(), name, &secret); err != nil {
		return nil, err
	}
	return c.server(instance, p, secret.Data)
}

func (c *Cluster) server(instance string, p Place, k keys) (*Server, error) {
	identity, err := k.client()
	if err != nil {
		return nil, err
	}

	name, operated := c.object(instance), p.Operated()
	s := &Server{cluster: c, name: name, pod: podName(name, operated), operated: operated, hosted: p.Hosted(),
		identity: identity, onWait: func(string) {}}
	if s.hosted {
		s.Host = remote.NewHost(s.dialHost)
	} else {
		s.Host = newSQLOnlyHost(s, instance)
	}
	return s, nil
}

// config returns the settings for a pod whose port is PostgreSQL's.
func (s *Server) config(role, database string) (*pgx.ConnConfig, error) {
	config, err := remote.ConnConfig(role, database, s.dial)
	if err == nil {
		config.TLSConfig = s.identity
	}
	return config, err
}

func podAddress(ip string) string { return net.JoinHostPort(ip, strconv.Itoa(port)) }

// dialHost connects to ServeHost. It tries the last address before it asks the API server, because drills reconnect many
// times a second. Another pod at that address fails the handshake.
func (s *Server) dialHost(ctx context.Context) (net.Conn, error) {
	if ip := s.address.Load(); ip != nil && *ip != "" {
		quick := tls.Dialer{NetDialer: &net.Dialer{Timeout: time.Second}, Config: s.identity}
		if conn, err := quick.DialContext(ctx, "tcp", podAddress(*ip)); err == nil {
			return conn, nil
		}
	}

	conn, err := s.dial(ctx)
	if err != nil {
		return nil, err
	}
	return tls.Client(conn, s.identity), nil
}

// answers reports whether the pod serves the agent, with the settings identified by start.
func (s *Server) answers(ctx context.Context, start string) bool {
	if s.operated {
		return s.loaded(ctx, start)
	}
	if s.hosted {
		_, err := s.Disk(ctx)
		return err == nil
	}
	return (&inside.Server{Config: s.config}).Exec(ctx, inside.Owner, "postgres", "SELECT") == nil
}

// dial connects to the pod's current IP address, which changes with each start. If the API server is unavailable, it
// uses the last known address.
func (s *Server) dial(ctx context.Context) (net.Conn, error) {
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
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", podAddress(*ip))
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

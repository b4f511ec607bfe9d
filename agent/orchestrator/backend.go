package orchestrator

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/agent/postgres"
	"foreshadow/sql/sqlerr"
)

// Backend names.
const (
	onHost       = "local"
	onKubernetes = "kubernetes"
)

// backend provides the hosts of instances. All else is done through host.Host.
type backend interface {
	// create returns the host for a new instance. After a failure the caller must call remove. The backend may call
	// onWait to report why it is waiting.
	create(ctx context.Context, c *InstanceConfig, onWait func(string)) (host.Host, error)
	// open returns the host of a ready instance.
	open(ctx context.Context, c *InstanceConfig) (host.Host, error)
	// remove deletes an instance's server and all its resources, in any state.
	remove(ctx context.Context, c *InstanceConfig) error
	// expireAfter arranges that the instance ends after the remaining time even without the agent.
	expireAfter(ctx context.Context, c *InstanceConfig, remaining time.Duration) error
}

// hosted reports whether the instance's host offers more than SQL; see kubernetes.ErrSQLOnly.
func (c *InstanceConfig) hosted() bool { return c.Kubernetes == nil || c.Kubernetes.Hosted() }

// planOnly reports whether the instance has statistics but no rows.
func (c *InstanceConfig) planOnly() bool { return c.DataSeed.Fidelity == fidelityPlan }

// serverOn returns a handle for a record's server.
func (o *Options) serverOn(h host.Host, r *record) *host.Server {
	c := &r.Config
	return host.NewServer(h, r.serverID(), host.Spec{Settings: c.InstanceSize.Settings,
		ClockOffset: time.Duration(r.ClockOffset) * time.Second, Empty: c.planOnly()}, o.Log)
}

// createServer creates the server for a plan. Except for plan-only instances, it is configured for bulk loading.
func (o *Options) createServer(ctx context.Context, s *host.Server, c *InstanceConfig) error {
	properties, spec := o.Schema.Properties(c.Source), s.Spec
	spec.Major, _ = postgres.Major(properties.BinDir) // 0 if unknown
	spec.Locales = properties.Locales
	if slices.Contains(properties.Extensions, "pg_cron") {
		spec.CronDatabase = c.Name
	}
	if !spec.Empty {
		spec.Settings = inside.BulkLoadSettings(spec.Settings, c.InstanceSize.Memory)
	}
	return s.Create(ctx, spec)
}

// localBackend runs all instances on the agent's host.
type localBackend struct{ opts *Options }

func (l localBackend) create(context.Context, *InstanceConfig, func(string)) (host.Host, error) {
	return l.opts.local, nil
}

func (l localBackend) open(ctx context.Context, _ *InstanceConfig) (host.Host, error) {
	return l.opts.local, requireDiskSpace(ctx, l.opts.local, restartDiskSpace)
}

func (l localBackend) remove(ctx context.Context, c *InstanceConfig) error {
	ids, err := l.opts.local.Servers(ctx)
	for _, id := range ids {
		if strings.HasPrefix(id, c.hostName()+".") && !strings.Contains(id, auxiliaryMark) {
			err = errors.Join(err, l.opts.local.Control(id).Remove(ctx))
		}
	}
	return errors.Join(err, l.opts.local.Control(c.hostName()).Remove(ctx))
}

// expireAfter does nothing, because local servers end with the agent.
func (localBackend) expireAfter(context.Context, *InstanceConfig, time.Duration) error { return nil }

type kubernetesBackend struct {
	opts *Options
	// changing is held while an instance's objects are created or swept, so that the cleanup of an earlier instance
	// with the same name cannot delete the objects of a new one.
	changing sync.Mutex
}

func (k *kubernetesBackend) client(c *InstanceConfig) (*kubernetes.Cluster, error) {
	all, err := k.opts.Kubernetes()
	if err != nil {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "backend \"kubernetes\" is not available").
			WithDetail("%s", err.Error()).WithHint("Use backend = local, or let the agent reach Kubernetes: see the manual's page on predictive instances.")
	}
	if c.Kubernetes == nil {
		return all, nil
	}
	return all.InNamespace(c.Kubernetes.Namespace), nil
}

// The room for rehearsals in a pod.
const (
	podServers   = 3       // the instance, a baseline and a candidate
	podCopies    = 4       // the state as built, a baseline, a candidate, and the files that its change rewrites
	podSpareDisk = 2 << 30 // for their WAL, and the reserve of host.Disk
)

// place adds the instance's placement to a plan. The volume is 25% larger than max_size, because writes continue until
// the next size check.
func (k *kubernetesBackend) place(ctx context.Context, c *InstanceConfig) error {
	in, err := k.client(c)
	if err != nil {
		return err
	}
	limit := c.StorageCapacity.Max
	p, err := in.Place(ctx, (limit+limit/4)>>20<<20)
	if p.Hosted() {
		p.Volume += (podCopies*c.StorageCapacity.Estimate + podSpareDisk) >> 20 << 20
		p.MemoryLimit = podServers * c.InstanceSize.Memory
	}
	c.Kubernetes, c.NetworkConfiguration.Listen = &p, "port 5432 of its pod, TLS, for the agent only"
	return err
}

func (k *kubernetesBackend) create(ctx context.Context, c *InstanceConfig, onWait func(string)) (host.Host, error) {
	in, err := k.client(c)
	if err != nil {
		return nil, err
	}
	size := c.InstanceSize
	k.changing.Lock()
	made, err := in.Create(ctx, kubernetes.Instance{Name: c.hostName(), Place: *c.Kubernetes, CPU: size.CPU,
		Memory: size.Memory, Settings: size.Settings, Locales: k.opts.Schema.Properties(c.Source).Locales,
		TTL: time.Duration(c.TTLSeconds) * time.Second, OnWait: onWait})
	k.changing.Unlock()
	if err != nil {
		return nil, err
	}
	return made, made.Wait(ctx)
}

func (k *kubernetesBackend) open(ctx context.Context, c *InstanceConfig) (host.Host, error) {
	in, err := k.client(c)
	if err != nil {
		return nil, err
	}
	s, err := in.Open(ctx, c.hostName(), *c.Kubernetes)
	if err != nil {
		return nil, err
	}
	return s, k.opts.removeAbandoned(ctx, s)
}

func (k *kubernetesBackend) remove(ctx context.Context, c *InstanceConfig) error {
	in, err := k.client(c)
	if err != nil {
		return err
	}
	return in.Remove(ctx, c.hostName())
}

func (k *kubernetesBackend) expireAfter(ctx context.Context, c *InstanceConfig, remaining time.Duration) error {
	in, err := k.client(c)
	if err != nil {
		return err
	}
	return in.ExpireAfter(ctx, c.hostName(), remaining)
}

// sweep deletes Kubernetes objects left behind by interrupted builds or failed removals.
func (k *kubernetesBackend) sweep(ctx context.Context, known *registry) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	namespaces := map[string]*InstanceConfig{}
	if k.opts.Backend == onKubernetes {
		namespaces[""] = &InstanceConfig{}
	}
	for _, i := range known.all() {
		if c := i.record.Config; c.Kubernetes != nil {
			namespaces[c.Kubernetes.Namespace] = &c
		}
	}
	var errs []error
	for _, c := range namespaces {
		errs = append(errs, k.sweepNamespace(ctx, c, known))
	}
	return errors.Join(errs...)
}

// sweepNamespace sweeps the namespace of the instance like.
func (k *kubernetesBackend) sweepNamespace(ctx context.Context, like *InstanceConfig, known *registry) error {
	in, err := k.client(like)
	if err != nil {
		return err
	}
	k.changing.Lock()
	defer k.changing.Unlock()
	found, err := in.Instances(ctx)
	for _, name := range found {
		if !known.anyRecord(func(r *record) bool { return r.Config.hostName() == name }) {
			k.opts.Log.Warn("removing orphaned Kubernetes objects of an instance", "instance", name)
			err = errors.Join(err, in.Remove(ctx, name))
		}
	}
	return err
}

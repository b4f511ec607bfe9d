package backend

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// Kubernetes runs each instance in its own pod.
type Kubernetes struct {
	Cluster   func() (*kubernetes.Cluster, error)
	Schema    plan.Schema
	Auxiliary *Auxiliary
	CPU       int   // of the agent's node
	Memory    int64 // upper limit of an instance's default memory, if above 2 GB
	Log       *slog.Logger

	// changing is held while an instance's objects are created or swept, so that the cleanup of an earlier instance
	// with the same name cannot delete the objects of a new one.
	changing sync.Mutex
}

func (k *Kubernetes) client(c *plan.InstanceConfig) (*kubernetes.Cluster, error) {
	all, err := k.Cluster()
	if err != nil {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "backend \"kubernetes\" is not available").
			WithDetail("%s", err.Error()).
			WithHint("Use backend = local, or let the agent reach Kubernetes: see the manual's page on predictive instances.")
	}
	if c.Kubernetes == nil {
		return all, nil
	}
	return all.InNamespace(c.Kubernetes.Namespace), nil
}

// Traits implements plan.Backend.
func (*Kubernetes) Traits() plan.Traits {
	return plan.Traits{OutlivesAgent: true, FixedResources: true}
}

// DefaultSize gives more memory than on the agent's host, because a pod is killed at its limit.
func (k *Kubernetes) DefaultSize(bytes int64) (cpu int, memory int64) {
	_, cpu = k.podCPU(bytes)
	return cpu, min(max(bytes/4, 512<<20), max(k.Memory, 2<<30))
}

// podCPU returns the default CPU request of a pod, in thousandths of a core, and its limit in cores. The request is a
// quarter of a core for each gigabyte of data, but leaves half of a node like the agent's to other pods.
func (k *Kubernetes) podCPU(bytes int64) (request, limit int) {
	request = min(250*int(1+bytes>>30), 500*k.CPU)
	return request, min(4+request/500, k.CPU)
}

// The room for rehearsals in a pod.
const (
	podServers   = 3       // the instance, a baseline and a candidate
	podCopies    = 4       // the state as built, a baseline, a candidate, and the files that its change rewrites
	podSpareDisk = 2 << 30 // for their WAL, and the reserve of host.Disk
)

// Place adds the instance's placement to a plan. The volume is 25% larger than max_size, because writes continue until
// the next size check.
func (k *Kubernetes) Place(ctx context.Context, c *plan.InstanceConfig, adjustable plan.Adjustable) error {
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
	if adjustable.CPU {
		p.CPURequest, _ = k.podCPU(c.StorageCapacity.Estimate)
	}

	c.Kubernetes = &p
	c.NetworkConfiguration.Listen = "port 5432 of its pod, TLS, for the agent only"
	return err
}

// KeepCPU implements plan.Backend.
func (*Kubernetes) KeepCPU(rebuilt, old *plan.InstanceConfig) {
	rebuilt.Kubernetes.CPURequest = old.Kubernetes.CPURequest
}

// CanShiftClock is true, because the agent's image has the library.
func (*Kubernetes) CanShiftClock() bool { return true }

// Disk reports no limit, because Kubernetes provisions the volume or reports an error.
func (*Kubernetes) Disk() (host.Disk, error) { return host.Disk{Free: math.MaxInt64}, nil }

// CheckMemory leaves the decision to the scheduler.
func (*Kubernetes) CheckMemory(plan.InstanceConfig) error { return nil }

// CheckMemoryIncrease leaves the decision to the scheduler.
func (*Kubernetes) CheckMemoryIncrease(int64) error { return nil }

// CheckMaxSize refuses a max_size above the size of the pod's volume.
func (*Kubernetes) CheckMaxSize(c plan.InstanceConfig) error {
	if c.StorageCapacity.Max <= c.Kubernetes.Volume {
		return nil
	}
	return sqlerr.New(sqlerr.FeatureNotSupported, "max_size exceeds the volume of predictive instance %q", c.Name).
		WithDetail("It has %s.", units.Size(c.Kubernetes.Volume)).
		WithHint("REFRESH WITH (max_size = '%s') rebuilds the instance on a larger volume.",
			plan.SizeSetting(c.StorageCapacity.Max))
}

// Create creates the instance's objects, and waits for its pod.
func (k *Kubernetes) Create(ctx context.Context, c *plan.InstanceConfig, onWait func(string)) (host.Host, error) {
	in, err := k.client(c)
	if err != nil {
		return nil, err
	}
	size := c.InstanceSize
	k.changing.Lock()
	made, err := in.Create(ctx, kubernetes.Instance{Name: c.HostName(), Place: *c.Kubernetes, CPU: size.CPU,
		Memory: size.Memory, Settings: size.Settings, Locales: k.Schema.Properties(c.Source).Locales,
		TTL: max(time.Duration(c.TTLSeconds)*time.Second, c.BuildDeadline()), OnWait: onWait})
	k.changing.Unlock()
	if err != nil {
		return nil, err
	}
	return made, made.Wait(ctx)
}

// Open finds the instance's pod, and removes the abandoned servers in it.
func (k *Kubernetes) Open(ctx context.Context, c *plan.InstanceConfig) (host.Host, error) {
	in, err := k.client(c)
	if err != nil {
		return nil, err
	}
	s, err := in.Open(ctx, c.HostName(), *c.Kubernetes)
	if err != nil {
		return nil, err
	}
	return s, k.Auxiliary.removeAbandoned(ctx, s)
}

// Remove deletes the instance's objects.
func (k *Kubernetes) Remove(ctx context.Context, c *plan.InstanceConfig) error {
	in, err := k.client(c)
	if err != nil {
		return err
	}
	return in.Remove(ctx, c.HostName())
}

// ExpireAfter implements Backend.
func (k *Kubernetes) ExpireAfter(ctx context.Context, c *plan.InstanceConfig, remaining time.Duration) error {
	in, err := k.client(c)
	if err != nil {
		return err
	}
	return in.ExpireAfter(ctx, c.HostName(), remaining)
}

// Sweep deletes Kubernetes objects left behind by interrupted builds or failed removals. It searches the namespaces of
// the given plans, and the configured one if Kubernetes is the default backend.
func (s Set) Sweep(ctx context.Context, plans []plan.InstanceConfig, inUse func(hostName string) bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	namespaces := map[string]*plan.InstanceConfig{}
	if s.Default == plan.BackendKubernetes {
		namespaces[""] = &plan.InstanceConfig{}
	}
	for _, c := range plans {
		if c.Kubernetes != nil {
			namespaces[c.Kubernetes.Namespace] = &c
		}
	}

	for _, c := range namespaces {
		err = errors.Join(err, s.Kubernetes.sweepNamespace(ctx, c, inUse))
	}
	return err
}

// sweepNamespace sweeps the namespace of the instance like.
func (k *Kubernetes) sweepNamespace(ctx context.Context, like *plan.InstanceConfig,
	inUse func(hostName string) bool) error {
	in, err := k.client(like)
	if err != nil {
		return err
	}
	k.changing.Lock()
	defer k.changing.Unlock()
	found, err := in.Instances(ctx)
	for _, name := range found {
		if !inUse(name) {
			k.Log.Warn("removing orphaned Kubernetes objects of an instance", "instance", name)
			err = errors.Join(err, in.Remove(ctx, name))
		}
	}
	return err
}

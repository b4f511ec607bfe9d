package backend

import (
	"context"
	"errors"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/local"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/machine"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// minDefaultMemory is the default memory of a small local instance.
const minDefaultMemory = 256 << 20

// Local runs instances on the agent's host.
type Local struct {
	Host         *local.Host
	CPU          int
	Memory       int64 // upper limit of an instance's default memory
	TotalMemory  int64 // of all local instances; 0 means no limit
	ClockLibrary func() string
	Instances    func() []plan.InstanceConfig // those that use resources, on any backend
	SpareBytes   func() int64                 // disk space that is freed as soon as it is needed
}

// Traits implements plan.Backend.
func (*Local) Traits() plan.Traits { return plan.Traits{SharesDisk: true} }

// DefaultSize gives an instance all cores, and memory for a quarter of its data.
func (l *Local) DefaultSize(bytes int64) (cpu int, memory int64) {
	return l.CPU, min(max(bytes/4, minDefaultMemory), l.Memory)
}

// Place leaves half of the container's available memory for a rebuild or for further instances.
func (l *Local) Place(_ context.Context, c *plan.InstanceConfig, adjustable plan.Adjustable) error {
	if !adjustable.Memory || l.TotalMemory == 0 {
		return nil
	}

	available, _ := l.memoryBalance(*c)
	share := available / 2
	if c.Copies > 0 {
		share /= 2
	}
	memory := min(c.InstanceSize.Memory, max(share>>20<<20, minDefaultMemory))
	c.Resize(c.InstanceSize.CPU, memory, c.NetworkConfiguration.MaxConnections)
	return nil
}

// KeepCPU does nothing, because local instances reserve no CPU.
func (*Local) KeepCPU(_, _ *plan.InstanceConfig) {}

// CanShiftClock reports whether the library for that is installed.
func (l *Local) CanShiftClock() bool { return l.ClockLibrary() != "" }

// Disk counts the spare copies as free space.
func (l *Local) Disk() (host.Disk, error) {
	disk, err := l.Host.Disk(context.Background())
	disk.Free += l.SpareBytes()
	return disk, err
}

// CheckMemory returns an error if a local instance does not fit into the container beside the other ones.
func (l *Local) CheckMemory(c plan.InstanceConfig) error {
	if l.TotalMemory == 0 {
		return nil
	}

	available, need := l.memoryBalance(c)
	if need <= available {
		return nil
	}

	return sqlerr.New(sqlerr.OutOfMemory, "not enough memory for predictive instance %q", c.Name).
		WithDetail("The instance needs %s. Local instances may have %s in total, of which %s is available.",
			units.Size(need), units.Size(l.TotalMemory), units.Size(max(available, 0))).
		WithHint("Decrease memory, drop another instance, use backend = kubernetes, " +
			"or raise the memory limit of the agent's container or service.")
}

// memoryBalance returns the memory that the other local instances leave, and how much of it c needs.
func (l *Local) memoryBalance(c plan.InstanceConfig) (available, need int64) {
	available = l.TotalMemory
	need = c.MemoryWithCopies()
	for _, other := range l.Instances() {
		if other.Backend == plan.BackendKubernetes || other.HostName() == c.HostName() {
			continue
		}
		available -= other.MemoryWithCopies()
		if other.Name == c.Name { // a rebuilt instance has no copies until its old server is gone
			need = max(c.InstanceSize.Memory, need-other.MemoryWithCopies())
		}
	}
	return available, need
}

// CheckMemoryIncrease accepts any size if the machine's memory is unknown.
func (*Local) CheckMemoryIncrease(bytes int64) error {
	all, _, err := machine.Memory("/")
	if err != nil || bytes <= all.Total {
		return nil
	}
	return sqlerr.New(sqlerr.OutOfMemory, "memory exceeds the %s of the agent's host", units.Size(all.Total))
}

// CheckMaxSize accepts any size, because the disk guard watches the free space.
func (*Local) CheckMaxSize(plan.InstanceConfig) error { return nil }

// Create returns the agent's host.
func (l *Local) Create(context.Context, *plan.InstanceConfig, func(string)) (host.Host, error) {
	return l.Host, nil
}

// Open returns the agent's host, with an error if its disk is nearly full.
func (l *Local) Open(ctx context.Context, _ *plan.InstanceConfig) (host.Host, error) {
	return l.Host, RequireDiskSpace(ctx, l.Host, RestartDiskSpace)
}

// Remove leaves the auxiliary servers to the holders of their leases.
func (l *Local) Remove(ctx context.Context, c *plan.InstanceConfig) error {
	ids, err := l.Host.Servers(ctx)
	for _, id := range ids {
		if strings.HasPrefix(id, c.HostName()+".") && !IsAuxiliary(id) {
			err = errors.Join(err, l.Host.Control(id).Remove(ctx))
		}
	}
	return errors.Join(err, l.Host.Control(c.HostName()).Remove(ctx))
}

// ExpireAfter does nothing, because local servers end with the agent.
func (*Local) ExpireAfter(context.Context, *plan.InstanceConfig, time.Duration) error { return nil }

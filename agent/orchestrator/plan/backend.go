package plan

import (
	"cmp"
	"context"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/kubernetes"
)

// Backend names.
const (
	BackendLocal      = "local"
	BackendKubernetes = "kubernetes"
)

// Backend answers the questions whose answers depend on where an instance runs.
type Backend interface {
	Traits() Traits
	// DefaultSize returns the cores and the memory for an instance with this much data.
	DefaultSize(bytes int64) (cpu int, memory int64)
	// Place fits a plan to the backend.
	Place(ctx context.Context, c *InstanceConfig, adjustable Adjustable) error
	// KeepCPU gives a rebuilt instance the CPU reservation of the old one.
	KeepCPU(rebuilt, old *InstanceConfig)
	CanShiftClock() bool

	// Disk describes the space for a new instance.
	Disk() (host.Disk, error)
	// CheckMemory checks that an instance fits beside the others.
	CheckMemory(c InstanceConfig) error
	// CheckMemoryIncrease checks the memory that an alteration asks for against that of the machine.
	CheckMemoryIncrease(bytes int64) error
	// CheckMaxSize checks that an existing host can hold a new max_size.
	CheckMaxSize(c InstanceConfig) error
}

// Traits describes the hosts of a backend.
type Traits struct {
	SharesDisk     bool // with the agent and the other instances
	OutlivesAgent  bool
	FixedResources bool // a change of CPU or memory needs a new host
}

// Adjustable names the resources that a request leaves to the backend.
type Adjustable struct{ CPU, Memory bool }

// chooseBackend decides where an instance runs. If pods offer only SQL, a request that needs the server's files selects
// the local backend, or fails if it names Kubernetes.
func (p *Planner) chooseBackend(ctx context.Context, w *requestParams, tested bool) error {
	named := w.backend != ""
	w.backend = cmp.Or(w.backend, p.DefaultBackend)
	needsFiles := w.fidelity == FidelityPlan || tested || w.apply != ""
	if !needsFiles {
		return nil
	}

	var trial InstanceConfig
	if err := p.Backend(w.backend).Place(ctx, &trial, Adjustable{}); err != nil || trial.Hosted() {
		return err
	}
	if named {
		return kubernetes.ErrSQLOnly
	}
	w.backend = BackendLocal
	return nil
}

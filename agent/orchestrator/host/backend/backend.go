// Package backend provides the host of each instance: the agent's own machine, or a pod in Kubernetes. It contains all
// that differs between the two; other packages use only Backend and host.Host.
package backend

import (
	"context"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/sql/sqlerr"
)

// Backend provides the hosts of instances. All else is done through host.Host.
type Backend interface {
	plan.Backend

	// Create returns the host for a new instance. After a failure the caller must call Remove. The backend may call
	// onWait to report why it is waiting.
	Create(ctx context.Context, c *plan.InstanceConfig, onWait func(string)) (host.Host, error)
	// Open returns the host of a ready instance.
	Open(ctx context.Context, c *plan.InstanceConfig) (host.Host, error)
	// Remove deletes an instance's server and all its resources, in any state.
	Remove(ctx context.Context, c *plan.InstanceConfig) error
	// ExpireAfter arranges that the instance ends after the remaining time even without the agent.
	ExpireAfter(ctx context.Context, c *plan.InstanceConfig, remaining time.Duration) error
}

// Set holds the backends of an agent.
type Set struct {
	Default    string
	Local      *Local
	Kubernetes *Kubernetes
}

// Named returns the backend of a plan. Plans of early releases name none, and are local.
func (s Set) Named(name string) Backend {
	if name == plan.BackendKubernetes {
		return s.Kubernetes
	}
	return s.Local
}

// RestartDiskSpace is the disk space required to restart an instance, so that it is not immediately stopped again.
const RestartDiskSpace = 256 << 20

// RequireDiskSpace returns an error unless more than least bytes may still be written.
func RequireDiskSpace(ctx context.Context, h host.Host, least int64) error {
	disk, err := h.Disk(ctx)
	if err != nil || disk.Available() > least {
		return err
	}
	if _, inPod := h.(*kubernetes.Server); inPod {
		return sqlerr.New(sqlerr.DiskFull, "the volume of the instance's pod is nearly full").
			WithHint("Create the instance with a larger max_size.")
	}
	return sqlerr.New(sqlerr.DiskFull, "disk space is low").
		WithDetail("The remaining space is reserved for the primary and the agent.").
		WithHint("Free disk space or drop another instance.")
}

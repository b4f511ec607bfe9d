package orchestrator

import (
	"context"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

const (
	watchEvery      = 250 * time.Millisecond
	failedRetention = 24 * time.Hour // how long failed builds are listed
)

// checkSize measures an instance and returns an error if it exceeds max_size or disk space is low.
func (s *servers) checkSize(ctx context.Context, i *instance) error {
	running := i.currentServer()
	if running == nil { // not created yet
		return nil
	}
	size, err := running.Size(ctx, ".")
	if err != nil {
		return err
	}
	r := s.registry.change(i, func(r *record) { r.SizeBytes = size })
	limit := r.MaxSize
	if parent := s.registry.parentOf(r); r.Copy != nil && parent != nil {
		size, limit = s.registry.sizeWithCopies(r.Config.Name), parent.MaxSize
	}
	if size > limit {
		return sqlerr.New(sqlerr.ConfigurationLimit, "predictive instance exceeds its max_size").
			WithDetail("The instance uses %s, and the limit is %s.", units.Size(size), units.Size(limit)).
			WithHint("Increase max_size, or choose a nearer horizon or a lower quantile.")
	}
	return requireDiskSpace(ctx, running.Host, 0)
}

// throttledSizeCheck returns a checkSize for frequent calls. Measuring visits every file, so with thousands of tables it
// is repeated only as often as a twentieth of the time allows. The free disk space is checked in every call.
func (s *servers) throttledSizeCheck(i *instance) func(context.Context) error {
	const maxPause = 10 * time.Second
	var next time.Time
	return func(ctx context.Context) error {
		began := time.Now()
		if running := i.currentServer(); running != nil && began.Before(next) {
			return requireDiskSpace(ctx, running.Host, 0)
		}
		err := s.checkSize(ctx, i)
		next = began.Add(min(20*time.Since(began), maxPause))
		return err
	}
}

// restartDiskSpace is the disk space required to restart an instance, so that it is not immediately stopped again.
const restartDiskSpace = 256 << 20

// requireDiskSpace returns an error unless more than least bytes may still be written.
func requireDiskSpace(ctx context.Context, h host.Host, least int64) error {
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

// WithDiskGuard runs do and cancels its context when disk space runs low.
func (s *servers) WithDiskGuard(ctx context.Context, do func(context.Context) error) error {
	return pace.Watch(ctx, watchEvery, func() error { return requireDiskSpace(ctx, s.opts.local, 0) }, do)
}

// WithHostDiskGuard is like WithDiskGuard for the disk of an instance's host.
func (o *Orchestrator) WithHostDiskGuard(ctx context.Context, name string, do func(context.Context) error) error {
	instance, err := o.Use(ctx, name)
	if err != nil {
		return err
	}
	instance.Release()

	before, err := instance.Host.StartedAt(ctx)
	if err != nil {
		return err
	}
	err = pace.Watch(ctx, watchEvery, func() error { return requireDiskSpace(ctx, instance.Host, 0) }, do)

	// Statements that failed because the pod ended must not become a verdict.
	after, hostErr := instance.Host.StartedAt(ctx)
	if hostErr != nil {
		return hostErr
	}
	if !after.Equal(before) {
		return host.ErrUnreachable.WithDetail("Its pod was restarted.")
	}
	return err
}

// guardDisk stops the local instances when disk space runs low. The periodic check restarts them once space is
// available. All other writers are guarded by pace.Watch.
func (s *servers) guardDisk(ctx context.Context) {
	for range pace.Ticks(ctx, watchEvery) {
		if sqlerr.Code(requireDiskSpace(ctx, s.opts.local, 0)) != sqlerr.DiskFull {
			continue
		}
		var stopping sync.WaitGroup
		for _, i := range s.registry.all() {
			if i.record.Config.Backend != onKubernetes {
				stopping.Go(func() { s.stopForDiskSpace(ctx, i) })
			}
		}
		stopping.Wait()
	}
}

func (s *servers) stopForDiskSpace(ctx context.Context, i *instance) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if s.registry.recordOf(i).State != Ready || i.server == nil || !i.server.Running(ctx) {
		return
	}
	within, cancel := context.WithTimeout(ctx, 5*time.Second) // then the server is killed
	defer cancel()
	err := i.server.Stop(within)
	s.opts.Log.Warn("disk space is low; an instance was stopped", "instance", i.record.Config.Name, "error", err)
}

func (s *servers) enforceMaxSize(ctx context.Context, i *instance) error {
	if _, err := s.ensureRunning(ctx, i); err != nil {
		return err
	}
	err := s.checkSize(ctx, i)
	over := sqlerr.Code(err) == sqlerr.ConfigurationLimit
	if err != nil && !over {
		return err
	}

	message := ""
	if over {
		message = "read-only: above max_size"
	}
	if message == s.registry.recordOf(i).Message {
		return nil
	}

	i.mu.Lock()
	defer i.mu.Unlock()
	if i.server == nil || s.registry.recordOf(i).State != Ready {
		return nil
	}
	if over || !i.record.Config.planOnly() { // plan-only instances are always read-only
		if err := i.server.ReadOnly(ctx, i.record.Config.Name, over); err != nil {
			return err
		}
	}
	return s.registry.update(i, func(r *record) { r.Message = message })
}

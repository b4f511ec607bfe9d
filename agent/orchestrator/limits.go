package orchestrator

import (
	"context"
	"errors"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/kubernetes"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

const (
	watchEvery      = 250 * time.Millisecond
	failedRetention = 24 * time.Hour // how long failed builds are listed
)

// checkSize measures an instance and returns an error if it exceeds max_size or disk space is low.
func (o *Orchestrator) checkSize(ctx context.Context, i *instance) error {
	running := i.currentServer()
	if running == nil { // not created yet
		return nil
	}
	size, err := running.Size(ctx, ".")
	if err != nil {
		return err
	}
	r := o.change(i, func(r *record) { r.SizeBytes = size })
	limit := r.MaxSize
	if parent := o.parentOf(r); r.Copy != nil && parent != nil {
		size, limit = o.sizeWithCopies(r.Config.Name), parent.MaxSize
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
func (o *Orchestrator) throttledSizeCheck(i *instance) func(context.Context) error {
	const maxPause = 10 * time.Second
	var next time.Time
	return func(ctx context.Context) error {
		began := time.Now()
		if running := i.currentServer(); running != nil && began.Before(next) {
			return requireDiskSpace(ctx, running.Host, 0)
		}
		err := o.checkSize(ctx, i)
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
func (o *Orchestrator) WithDiskGuard(ctx context.Context, do func(context.Context) error) error {
	return pace.Watch(ctx, watchEvery, func() error { return requireDiskSpace(ctx, o.opts.local, 0) }, do)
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
	after, lost := instance.Host.StartedAt(ctx)
	if lost != nil {
		return lost
	}
	if !after.Equal(before) {
		return host.ErrUnreachable.WithDetail("Its pod was restarted.")
	}
	return err
}

// guardDisk stops the local instances when disk space runs low. The periodic check restarts them once space is
// available. All other writers are guarded by pace.Watch.
func (o *Orchestrator) guardDisk(ctx context.Context) {
	for range pace.Ticks(ctx, watchEvery) {
		if sqlerr.Code(requireDiskSpace(ctx, o.opts.local, 0)) != sqlerr.DiskFull {
			continue
		}
		var stopping sync.WaitGroup
		for _, i := range o.all() {
			if i.record.Config.Backend != onKubernetes {
				stopping.Go(func() { o.stopForDiskSpace(ctx, i) })
			}
		}
		stopping.Wait()
	}
}

func (o *Orchestrator) stopForDiskSpace(ctx context.Context, i *instance) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if o.recordOf(i).State != Ready || i.server == nil || !i.server.Running(ctx) {
		return
	}
	within, cancel := context.WithTimeout(ctx, 5*time.Second) // then the server is killed
	defer cancel()
	err := i.server.Stop(within)
	o.opts.Log.Warn("disk space is low; an instance was stopped", "instance", i.record.Config.Name, "error", err)
}

func (o *Orchestrator) sweepCluster(ctx context.Context) {
	for range pace.Every(ctx, o.opts.CheckEvery) {
		if err := o.cluster.sweep(ctx, &o.registry); err != nil && ctx.Err() == nil {
			o.opts.Log.Warn("could not check for orphaned Kubernetes objects", "error", err)
		}
	}
}

// checkInstances checks each instance periodically until ctx ends. The checks are independent, because one can wait
// indefinitely, for example for the deletion of a pod on a lost node.
func (o *Orchestrator) checkInstances(ctx context.Context) {
	var checks sync.WaitGroup
	defer checks.Wait()

	var busy sync.Map
	for range pace.Every(ctx, o.opts.CheckEvery) {
		for name, i := range o.all() {
			if _, running := busy.LoadOrStore(i, true); running || ctx.Err() != nil {
				continue
			}
			checks.Go(func() {
				defer busy.Delete(i)
				if err := o.checkOne(ctx, name, i); err != nil && ctx.Err() == nil {
					o.opts.Log.Warn("could not check an instance", "instance", name, "error", err)
					o.change(i, func(r *record) { r.Message = sqlerr.From(err).Message })
				}
			})
		}
	}
}

// checkOne drops an expired instance, restarts a stopped one and enforces the size limit.
func (o *Orchestrator) checkOne(ctx context.Context, name string, i *instance) error {
	r, now := o.recordOf(i), o.opts.Now()
	switch {
	case i.staged:
		return nil
	case r.Copy != nil && (r.State == Dropping || !now.Before(r.ExpiresAt) || o.parentOf(r) == nil):
		return o.endCopy(ctx, i)
	case r.State == Failed && now.Sub(r.CreatedAt) > failedRetention:
		return o.forget(name, i)
	case r.State == Dropping && !now.Before(r.ExpiresAt): // an earlier attempt failed
		return o.drop(ctx, i)
	case r.State != Ready:
		return nil
	case !now.Before(r.ExpiresAt):
		o.opts.Log.Info("instance expired", "instance", name)
		return o.drop(ctx, i)
	case r.Copy != nil:
		return o.enforceMaxSize(ctx, i)
	}

	if err := o.backend(&r).expireAfter(ctx, &r.Config, r.ExpiresAt.Sub(now)); err != nil && ctx.Err() == nil {
		o.opts.Log.Warn("could not update the expiry of an instance in Kubernetes", "instance", name, "error", err)
	}
	err := o.enforceMaxSize(ctx, i)
	if err == nil || sqlerr.Code(err) == sqlerr.DiskFull {
		err = errors.Join(err, o.freeSpace(ctx, i))
	}
	return err
}

// ensureRunning returns a ready instance's server, and starts it after a crash or an agent restart. It returns nil if
// the instance is no longer ready.
func (o *Orchestrator) ensureRunning(ctx context.Context, i *instance) (*host.Server, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if o.recordOf(i).State != Ready {
		return nil, nil
	}
	if i.server != nil && i.server.Running(ctx) {
		return i.server, nil
	}
	c := &i.record.Config
	h, err := o.backend(&i.record).open(ctx, c)
	if err != nil {
		return nil, err
	}
	s := o.opts.serverOn(h, &i.record)
	if err := s.Start(ctx); err != nil {
		return nil, err
	}
	i.server = s
	o.opts.Log.Info("instance started", "instance", c.Name)
	return s, nil
}

func (o *Orchestrator) enforceMaxSize(ctx context.Context, i *instance) error {
	if _, err := o.ensureRunning(ctx, i); err != nil {
		return err
	}
	err := o.checkSize(ctx, i)
	over := sqlerr.Code(err) == sqlerr.ConfigurationLimit
	if err != nil && !over {
		return err
	}
	message := ""
	if over {
		message = "read-only: above max_size"
	}
	if message == o.recordOf(i).Message {
		return nil
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.server == nil || o.recordOf(i).State != Ready {
		return nil
	}
	if over || i.record.Config.DataSeed.Fidelity != fidelityPlan { // plan-only instances are always read-only
		if err := i.server.ReadOnly(ctx, i.record.Config.Name, over); err != nil {
			return err
		}
	}
	return o.update(i, func(r *record) { r.Message = message })
}

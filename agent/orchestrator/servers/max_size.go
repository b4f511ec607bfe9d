package servers

import (
	"context"
	"time"

	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/orchestrator/registry"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// CheckSize measures an instance and returns an error if it exceeds max_size or disk space is low.
func (s *Servers) CheckSize(ctx context.Context, i *registry.Entry) error {
	running := i.CurrentServer()
	if running == nil { // not created yet
		return nil
	}
	size, err := running.Size(ctx, ".")
	if err != nil {
		return err
	}
	r := i.Change(func(r *registry.Record) { r.SizeBytes = size })
	limit := r.MaxSize
	if parent := s.Registry.ParentOf(r); r.Copy != nil && parent != nil {
		size = s.Registry.SizeWithCopies(r.Config.Name)
		limit = parent.MaxSize
	}
	if size > limit {
		return sqlerr.New(sqlerr.ConfigurationLimit, "predictive instance exceeds its max_size").
			WithDetail("The instance uses %s, and the limit is %s.", units.Size(size), units.Size(limit)).
			WithHint("Set max_size = '%s' or more, within instances.max-size.", plan.SizeSetting(2*size))
	}
	return s.checkDisk(ctx, running.Host, i.Config.Name)
}

// throttledSizeCheck returns a CheckSize for frequent calls. Measuring visits every file, so with thousands of tables it
// is repeated only as often as a twentieth of the time allows. The free disk space is checked in every call.
func (s *Servers) throttledSizeCheck(i *registry.Entry) func(context.Context) error {
	const maxPause = 10 * time.Second
	var next time.Time
	return func(ctx context.Context) error {
		began := time.Now()
		if running := i.CurrentServer(); running != nil && began.Before(next) {
			return s.checkDisk(ctx, running.Host, i.Config.Name)
		}
		err := s.CheckSize(ctx, i)
		next = began.Add(min(20*time.Since(began), maxPause))
		return err
	}
}

// WithSizeGuard runs a build, and cancels its context when the instance exceeds max_size or disk space runs low.
func (s *Servers) WithSizeGuard(ctx context.Context, i *registry.Entry, build func(context.Context) error) error {
	checkSize := s.throttledSizeCheck(i)
	return pace.Watch(ctx, watchEvery, func() error {
		err := checkSize(ctx)
		if code := sqlerr.Code(err); err == nil || code == sqlerr.ConfigurationLimit || code == sqlerr.DiskFull {
			return err
		}

		// A transient failure to measure the size must not abort a long build.
		s.Log.Debug("could not measure the size of an instance", "instance", i.Config.Name, "error", err)
		return nil
	}, build)
}

// EnforceMaxSize starts a stopped instance, and keeps it read-only while it exceeds max_size.
func (s *Servers) EnforceMaxSize(ctx context.Context, i *registry.Entry) error {
	if _, err := s.EnsureRunning(ctx, i); err != nil {
		return err
	}
	err := s.CheckSize(ctx, i)
	over := sqlerr.Code(err) == sqlerr.ConfigurationLimit
	if err != nil && !over {
		return err
	}

	message := ""
	if over {
		message = "read-only: above max_size"
	}
	if message == i.Record().Message {
		return nil
	}

	i.ServerMu.Lock()
	defer i.ServerMu.Unlock()
	if i.Server == nil || i.Record().State != registry.Ready {
		return nil
	}
	if over || !i.Config.PlanOnly() { // plan-only instances are always read-only
		if err := i.Server.ReadOnly(ctx, i.Config.Name, over); err != nil {
			return err
		}
	}
	return i.Update(func(r *registry.Record) { r.Message = message })
}

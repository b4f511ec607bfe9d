package orchestrator

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"foreshadow/sql/sqlerr"
)

const (
	watchEvery = 300 * time.Millisecond
	failedKept = 24 * time.Hour // how long failed builds are listed
)

// whilst does something until a check, which is made again and again, fails. Then its context ends, and the error is
// the check's or, where the caller ended it, what he gave as its cause.
func whilst(ctx context.Context, check func() error, do func(context.Context) error) error {
	checked, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(watchEvery)
		defer tick.Stop()
		for {
			select {
			case <-stop:
				return
			case <-checked.Done():
				return
			case <-tick.C:
			}
			if err := check(); err != nil {
				cancel(err)
				return
			}
		}
	}()
	err := do(checked)
	close(stop)
	<-ended
	if cause := context.Cause(checked); err != nil && cause != nil && !errors.Is(cause, context.Canceled) {
		return cause // not the connection error or the dead command that it led to
	}
	return err
}

// checkSize measures an instance, and checks its size against its limit, and the free disk space.
func (o *Orchestrator) checkSize(ctx context.Context, i *instance) error {
	i.mu.Lock()
	running := i.server
	i.mu.Unlock()
	if running == nil { // it is being made
		return nil
	}
	size, err := running.Size(ctx)
	if err != nil {
		return err
	}
	o.mu.Lock()
	i.record.SizeBytes = size
	limit := i.record.MaxSize
	o.mu.Unlock()
	if size > limit {
		return sqlerr.New(sqlerr.ConfigurationLimit, "predictive instance exceeds its max_size").
			WithDetail("It takes %s of %s.", pretty(size), pretty(limit)).
			WithHint("Increase max_size, or choose a nearer horizon or a lower quantile.")
	}
	if i.record.Config.Backend == onKubernetes { // which gave it a volume of its own
		return nil
	}
	return o.opts.spareDisk(0)
}

// room is how much may still be written to the disk. The primary and the agent may be on it too, so 3 % of it, but no
// more than 10 GB, always stay free.
func (o *Options) room() (int64, error) {
	free, all, err := o.Disk()
	return max(0, free-min(max(all*3/100, 256<<20), 10<<30)), err
}

// restartRoom is needed to start an instance that was stopped, so that it is not stopped again at once.
const restartRoom = 256 << 20

// spareDisk fails when there is less room than this, or none.
func (o *Options) spareDisk(least int64) error {
	room, err := o.room()
	if err != nil || room > least {
		return err
	}
	return sqlerr.New(sqlerr.DiskFull, "disk space is low").
		WithDetail("What is free is reserved for the primary and the agent.").
		WithHint("Free disk space or drop another instance.")
}

// SparingDisk does something that writes to the disk, and ends its context when no room is left there.
func (o *Orchestrator) SparingDisk(ctx context.Context, do func(context.Context) error) error {
	return whilst(ctx, func() error { return o.opts.spareDisk(0) }, do)
}

// guardDisk stops the instances on this host when there is no room left. Their next check starts them again once there
// is. Whatever else writes there does so under whilst.
func (o *Orchestrator) guardDisk(ctx context.Context) {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-o.closed:
			return
		case <-tick.C:
		}
		if sqlerr.Code(o.opts.spareDisk(0)) != sqlerr.DiskFull {
			continue
		}
		o.mu.Lock()
		all := maps.Clone(o.instances)
		o.mu.Unlock()
		var stopping sync.WaitGroup
		for _, i := range all {
			if i.record.Config.Backend != onKubernetes {
				stopping.Go(func() { o.halt(ctx, i) })
			}
		}
		stopping.Wait()
	}
}

// halt stops the server of a ready instance.
func (o *Orchestrator) halt(ctx context.Context, i *instance) {
	i.mu.Lock()
	defer i.mu.Unlock()
	o.mu.Lock()
	state := i.record.State
	o.mu.Unlock()
	if state != Ready || i.server == nil || !i.server.Running() {
		return
	}
	within, cancel := context.WithTimeout(ctx, 5*time.Second) // after which it is killed
	defer cancel()
	err := i.server.Stop(within)
	o.opts.Log.Warn("disk space is low; an instance was stopped", "instance", i.record.Config.Name, "error", err)
}

func (o *Orchestrator) check(ctx context.Context) {
	if err := o.sweep(ctx); err != nil && ctx.Err() == nil {
		o.opts.Log.Warn("could not look for remains of instances in Kubernetes", "error", err)
	}
	o.mu.Lock()
	all := maps.Clone(o.instances)
	o.mu.Unlock()
	for name, i := range all {
		if ctx.Err() != nil {
			return
		}
		if err := o.checkOne(ctx, name, i); err != nil && ctx.Err() == nil {
			o.opts.Log.Warn("could not check an instance", "instance", name, "error", err)
			o.mu.Lock()
			i.record.Message = sqlerr.From(err).Message
			o.mu.Unlock()
		}
	}
}

// checkOne drops an expired instance, starts one that should run and enforces its size limit.
func (o *Orchestrator) checkOne(ctx context.Context, name string, i *instance) error {
	o.mu.Lock()
	r := i.record
	o.mu.Unlock()
	now := o.opts.Now()
	switch {
	case r.State == Failed && now.Sub(r.CreatedAt) > failedKept:
		return o.forget(name, i)
	case r.State == Dropping && !now.Before(r.ExpiresAt): // a first try has failed
		return o.Drop(ctx, name)
	case r.State != Ready:
		return nil
	case !now.Before(r.ExpiresAt):
		o.opts.Log.Info("instance expired", "instance", name)
		return o.Drop(ctx, name)
	}
	if _, err := o.ensureRunning(ctx, i); err != nil {
		return err
	}
	return o.enforce(ctx, i)
}

// ensureRunning gives a ready instance's server, and starts it after a crash or a restart of the agent. It is nil if
// the instance is not ready any more.
func (o *Orchestrator) ensureRunning(ctx context.Context, i *instance) (server, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	o.mu.Lock()
	state := i.record.State
	o.mu.Unlock()
	if state != Ready {
		return nil, nil
	}
	if i.server != nil && i.server.Running() {
		return i.server, nil
	}
	c := &i.record.Config
	s, err := o.backend(&i.record).open(ctx, c)
	if err != nil {
		return nil, err
	}
	i.server = s
	o.opts.Log.Info("instance started", "instance", c.Name)
	return s, nil
}

// enforce makes an instance read-only while it exceeds its limit.
func (o *Orchestrator) enforce(ctx context.Context, i *instance) error {
	err := o.checkSize(ctx, i)
	over := sqlerr.Code(err) == sqlerr.ConfigurationLimit
	if err != nil && !over {
		return err
	}
	message := ""
	if over {
		message = "read-only: above max_size"
	}
	o.mu.Lock()
	known := i.record.Message
	o.mu.Unlock()
	if message == known {
		return nil
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.server == nil {
		return nil
	}
	if over || i.record.Config.DataSeed.Fidelity != fidelityPlan { // which is always read-only
		if err := i.server.ReadOnly(ctx, i.record.Config.Name, over); err != nil {
			return err
		}
	}
	return o.update(i, func(r *record) { r.Message = message })
}

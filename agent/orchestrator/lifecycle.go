package orchestrator

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

func errUnknownInstance(name string) error {
	return sqlerr.New(sqlerr.UndefinedObject, "predictive instance %q does not exist", name).
		WithHint("See foreshadow.instances.")
}

func errInstanceExists(name string) error {
	return sqlerr.New(sqlerr.DuplicateObject, "predictive instance %q already exists", name).
		WithHint("Drop it first, or choose another name.")
}

// Drop cancels any running build and removes the instance. An unknown name fails with 42704, which a retrying caller
// can treat as success.
func (o *Orchestrator) Drop(ctx context.Context, name string) error {
	i, err := o.lookup(name)
	if err != nil {
		return err
	}
	if err = o.drop(ctx, i); errors.Is(err, errSuperseded) {
		return o.Drop(ctx, name)
	}
	return err
}

var errDropped = sqlerr.New(sqlerr.QueryCanceled, "predictive instance was dropped during its build")

func (o *Orchestrator) drop(ctx context.Context, i *instance) (err error) {
	i.cancel(errDropped)
	if err := i.wait(ctx); err != nil {
		return err
	}
	if err := o.update(i, func(r *record) { r.State = Dropping }); err != nil {
		return err
	}
	if i.record.Copy != nil {
		return o.removeCopy(ctx, i)
	}

	name := i.record.Config.Name
	op := o.operations.begin("drop", name)
	defer func() { op.end(err) }()
	for _, other := range o.all() {
		if other.staged && other.record.Config.Name == name {
			other.cancel(errDropped)
			if err := other.wait(ctx); err != nil {
				return err
			}
		}
	}

	if err := o.removeHost(ctx, i); err != nil {
		return fmt.Errorf("drop predictive instance %q: %w", name, err)
	}
	return o.forget(i)
}

// removeHost removes all servers of an instance that is no longer ready, including its copies.
func (o *Orchestrator) removeHost(ctx context.Context, i *instance) error {
	err := o.dropOrphanedCopies(ctx, i.record.Config.Name)
	i.mu.Lock()
	defer i.mu.Unlock()
	i.server = nil
	return errors.Join(err, o.backend(&i.record).remove(ctx, &i.record.Config))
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
				if err := o.checkOne(ctx, i); err != nil && ctx.Err() == nil {
					o.opts.Log.Warn("could not check an instance", "instance", name, "error", err)
					o.change(i, func(r *record) { r.Message = sqlerr.From(err).Message })
				}
			})
		}
	}
}

// checkOne drops an expired instance, restarts a stopped one and enforces the size limit.
func (o *Orchestrator) checkOne(ctx context.Context, i *instance) error {
	r, now := o.recordOf(i), o.opts.Now()
	name := r.Config.Name
	switch {
	case i.staged:
		return nil
	case r.Copy != nil && (r.State == Dropping || !now.Before(r.ExpiresAt) || o.parentOf(r) == nil):
		return o.endCopy(ctx, i)
	case r.State == Failed && now.Sub(r.CreatedAt) > failedRetention:
		return o.forget(i)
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

package orchestrator

import (
	"context"
	"fmt"
	"time"

	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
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
	i.cancel(sqlerr.New(sqlerr.QueryCanceled, "predictive instance was dropped during its build"))
	if err := i.wait(ctx); err != nil {
		return err
	}
	if err := o.update(i, func(r *record) { r.State = Dropping }); err != nil {
		return err
	}
	op := o.operations.begin("drop", name)
	err = o.removeInstance(ctx, name, i)
	op.end(err)
	return err
}

func (o *Orchestrator) removeInstance(ctx context.Context, name string, i *instance) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if err := o.backend(&i.record).remove(ctx, &i.record.Config); err != nil {
		return fmt.Errorf("drop predictive instance %q: %w", name, err)
	}
	i.server = nil
	return o.forget(name, i)
}

// CheckAlter validates an ALTER when it is proposed.
func (o *Orchestrator) CheckAlter(name string, params map[string]string) error {
	_, err := o.readAlter(name, params)
	return err
}

func (o *Orchestrator) readAlter(name string, params map[string]string) (requestParams, error) {
	if !o.Exists(name) {
		return requestParams{}, errUnknownInstance(name)
	}
	return readParameters(params, true, o.opts.MaxSize)
}

// Alter changes an instance's time to live, counted from now, and its size limit.
func (o *Orchestrator) Alter(ctx context.Context, name string, params map[string]string) error {
	w, err := o.readAlter(name, params)
	if err != nil {
		return err
	}
	i, err := o.lookup(name)
	if err != nil {
		return err
	}
	if k := i.record.Config.Kubernetes; k != nil && w.maxSize > k.Volume {
		return sqlerr.New(sqlerr.FeatureNotSupported, "max_size exceeds the volume of predictive instance %q", name).
			WithDetail("It has %s.", units.Size(k.Volume)).WithHint("Create another instance with a larger max_size.")
	}
	now := o.opts.Now().UTC().Truncate(time.Second)
	if err := o.update(i, func(r *record) {
		if w.ttlSet {
			r.ExpiresAt = w.ttl.Add(now)
		}
		if w.maxSize != 0 {
			r.MaxSize = w.maxSize
		}
	}); err != nil {
		return err
	}
	if err := o.checkOne(ctx, name, i); err != nil { // the change is stored, and the next check retries
		o.opts.Log.Warn("could not check an instance", "instance", name, "error", err)
	}
	return nil
}

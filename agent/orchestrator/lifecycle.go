package orchestrator

import (
	"context"
	"errors"
	"fmt"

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
	return o.forget(name, i)
}

// removeHost removes all servers of an instance that is no longer ready, including its copies.
func (o *Orchestrator) removeHost(ctx context.Context, i *instance) error {
	err := o.dropOrphanedCopies(ctx, i.record.Config.Name)
	i.mu.Lock()
	defer i.mu.Unlock()
	i.server = nil
	return errors.Join(err, o.backend(&i.record).remove(ctx, &i.record.Config))
}

// removeServer removes only the server that i's record names.
func (o *Orchestrator) removeServer(ctx context.Context, i *instance) error {
	i.setServer(nil) // waits for a start in progress
	server, err := o.findServer(ctx, &i.record)
	if err != nil {
		return err
	}
	return server.Remove(ctx)
}

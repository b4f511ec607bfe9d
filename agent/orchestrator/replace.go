package orchestrator

import (
	"context"

	"foreshadow/agent/orchestrator/registry"
)

// replace prepares a server for r and puts it in the place of old, which is nil for a new copy. Whichever of the two
// servers is left over is retired.
func (o *Orchestrator) replace(ctx context.Context, old *registry.Entry, r registry.Record,
	prepare func(context.Context, *registry.Entry) error) error {
	ctx, staged, err := o.Registry.Stage(ctx, old, r)
	if err != nil {
		return err
	}
	defer o.Registry.Unstage(staged)

	err = prepare(ctx, staged)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err == nil {
		err = o.Registry.Commit(old, staged)
	}

	if err != nil {
		staged.Change(func(r *registry.Record) { r.State = registry.Failed }) // it no longer owns its server
		o.Servers.Retire(ctx, staged)
		return err
	}
	if old != nil {
		if err := o.dropOrphanedCopies(ctx, r.Config.Name); err != nil { // the next check retries
			o.opts.Log.Warn("could not remove the copies of a rebuilt instance", "instance", r.Config.Name, "error", err)
		}
		o.Servers.Retire(ctx, old)
	}
	return nil
}

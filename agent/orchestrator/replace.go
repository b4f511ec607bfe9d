package orchestrator

import (
	"context"
	"time"

	"foreshadow/agent/orchestrator/registry"
)

// replace prepares a server for r and puts it in the place of old, which is nil for a new copy. Whichever of the two
// servers is left over is removed.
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

	unused := old
	if err != nil {
		unused = staged
	}
	if unused != nil {
		isRebuild := old != nil && old.Config.Generation != r.Config.Generation
		o.removeUnused(ctx, unused, isRebuild)
	}
	return err
}

// removeUnused removes a server, or its whole host. What remains after a failure is later removed as an orphan.
func (o *Orchestrator) removeUnused(ctx context.Context, i *registry.Entry, wholeHost bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	remove := o.Servers.RemoveServer
	if wholeHost {
		remove = o.removeHost
	}
	if err := remove(ctx, i); err != nil {
		o.opts.Log.Warn("could not remove an unused server", "instance", i.Config.Name, "error", err)
	}
}

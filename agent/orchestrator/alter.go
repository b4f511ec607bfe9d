package orchestrator

import (
	"context"
	"errors"
	"fmt"
)

// Alter carries out an approved plan. It is idempotent by hash. After a failure, the instance is unchanged.
func (o *Orchestrator) Alter(ctx context.Context, name string, a Alteration, hash string) error {
	old, err := o.lookupReady(name)
	if err != nil {
		return err
	}
	if o.recordOf(old).AlteredBy == hash {
		return nil
	}
	r, _, err := o.applyParameters(o.recordOf(old), a.Set)
	if err != nil {
		return err
	}
	r.AlteredBy = hash

	switch a.Method {
	case InPlace, Restart:
		err = o.reconfigure(ctx, old, r, a.Method == Restart)
	case Restore:
		err = o.restoreBaseline(ctx, old, r)
	case Rebuild:
		r.Config, r.ClockOffset = *a.Build, clockOffset(*a.Build)
		r.Server, r.BaselineBytes, r.CreatedAt = "", 0, o.opts.timestamp()
		err = o.replace(ctx, old, r, nil, o.construct)
	default:
		err = fmt.Errorf("alter predictive instance %q: unknown method %q", name, a.Method)
	}
	if err != nil {
		return err
	}

	if current, err := o.lookup(name); err == nil {
		if err := o.checkOne(ctx, current); err != nil { // the change is stored, and the next check retries
			o.opts.Log.Warn("could not check an instance", "instance", name, "error", err)
		}
	}
	return nil
}

// reconfigure gives the instance's server a new record. New sessions wait during a restart. If that fails, the next
// session or check starts the server with its old settings.
func (o *Orchestrator) reconfigure(ctx context.Context, old *instance, r record, restart bool) error {
	if err := o.checkNewLimits(o.recordOf(old), r); err != nil {
		return err
	}
	old.mu.Lock()
	defer old.mu.Unlock()
	r.Message = o.recordOf(old).Message
	if !restart {
		return o.commit(old, &instance{record: r, server: old.server})
	}

	restarted, err := o.findServer(ctx, &r)
	if err != nil {
		return err
	}
	if err := restarted.Stop(ctx); err != nil {
		return err
	}
	if err = restarted.Start(ctx); err == nil {
		err = o.commit(old, &instance{record: r, server: restarted})
	}
	if err != nil {
		return errors.Join(err, restarted.Stop(context.WithoutCancel(ctx)))
	}
	return nil
}

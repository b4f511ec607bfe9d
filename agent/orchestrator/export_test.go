package orchestrator

import (
	"context"

	"foreshadow/agent/orchestrator/registry"
	"foreshadow/sql/sqlerr"
)

// Check runs the periodic checks once.
func (o *Orchestrator) Check(ctx context.Context) {
	_ = o.Servers.Sweep(ctx)
	for _, i := range o.Registry.Entries() {
		_ = o.checkOne(ctx, i)
	}
}

// Cancel cancels a running build. The build's Create call cleans up and fails with 57014.
func (o *Orchestrator) Cancel(name string) error {
	i, err := o.Registry.Lookup(name)
	if err != nil {
		return err
	}
	if state := i.Record().State; state != registry.Planned && state != registry.Building {
		return sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q is not being built", name)
	}
	i.Cancel(sqlerr.New(sqlerr.QueryCanceled, "canceling build due to user request"))
	return nil
}

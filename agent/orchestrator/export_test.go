package orchestrator

import (
	"context"

	"foreshadow/sql/sqlerr"
)

// Check runs the periodic checks once.
func (o *Orchestrator) Check(ctx context.Context) {
	_ = o.cluster.sweep(ctx, &o.registry)
	for _, i := range o.all() {
		_ = o.checkOne(ctx, i)
	}
}

// Cancel cancels a running build. The build's Create call cleans up and fails with 57014.
func (o *Orchestrator) Cancel(name string) error {
	i, err := o.lookup(name)
	if err != nil {
		return err
	}
	if state := o.recordOf(i).State; state != Planned && state != Building {
		return sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q is not being built", name)
	}
	i.cancel(sqlerr.New(sqlerr.QueryCanceled, "canceling build due to user request"))
	return nil
}

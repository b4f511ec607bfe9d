package orchestrator

import (
	"context"
	"fmt"
	"sync/atomic"

	"foreshadow/agent/orchestrator/builder"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/sql/history"
)

// rebuiltCount numbers the servers of LeaseRebuilt.
var rebuiltCount atomic.Int64

// LeaseRebuilt builds a private server for a drill, from the agent's history of the instance's source, with the host and
// settings of the instance. It returns the LSN of its data. Clients cannot connect to the server. entered is called at
// the start of each phase. Release removes the server.
func (o *Orchestrator) LeaseRebuilt(ctx context.Context, name string, entered func(phase string)) (
	l *host.Lease, at history.LSN, err error) {
	l, err = o.Servers.LeaseAuxiliary(ctx, name, "rebuilt", func(original, made *host.Lease) error {
		entered("plan")
		made.Name = fmt.Sprintf("rebuilt_%d", rebuiltCount.Add(1))

		// Later skips the check of the agent's disk. The room on the instance's host is checked below.
		c, err := o.Planner.Plan(ctx, plan.Request{Name: made.Name, Source: made.Source,
			Params: map[string]string{"backend": plan.BackendLocal}, Later: true})
		if err != nil {
			return err
		}
		c.InstanceSize.Memory = original.Memory
		if at, err = history.ParseLSN(c.DataSeed.LSN); err != nil {
			return err
		}

		if err := o.Servers.RequireRoom(ctx, made.Host, name, plan.RoomForCopy(c.StorageCapacity.Estimate)); err != nil {
			return err
		}

		op := o.Operations.Begin("rebuild", made.Source)
		op.OnPhase = entered
		place := func(context.Context) (*host.Server, error) { return made.Server, nil }
		_, err = o.builder.Run(ctx, builder.Job{Config: c, Progress: op, Place: place})
		op.End(err)
		return err
	})
	return l, at, err
}

package governance

import (
	"context"
	"errors"
	"fmt"

	"foreshadow/agent/database"
	"foreshadow/agent/governance/snapshots"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/agent/orchestrator/succession"
	"foreshadow/agent/orchestrator/successor/switchover"
	"foreshadow/cluster"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// ExecutorOptions configures an Executor.
type ExecutorOptions struct {
	Databases  *database.Set
	Instances  *orchestrator.Orchestrator
	Successors *succession.Service
	Rehearsals *rehearse.Runner
	Snapshots  *snapshots.Keeper
}

// Executor carries out approved requests. Executing a request is idempotent.
type Executor struct{ o ExecutorOptions }

// NewExecutor returns an Executor.
func NewExecutor(o ExecutorOptions) *Executor { return &Executor{o: o} }

// Execute returns a receipt. If it returns an error, the work has been undone.
func (e *Executor) Execute(ctx context.Context, r state.Request) (string, error) {
	switch r.Kind {
	case state.CreateInstance:
		plan, err := decodeBuildPlan(r.Plan)
		if err != nil {
			return "", err
		}
		return plan.execute(ctx, e, r)
	case state.AlterInstance:
		return "altered", e.o.Instances.Alter(ctx, r.Target.Name, r.Args)
	case state.DropInstance:
		return "dropped", e.drop(ctx, r.Target.Name)
	case state.SwitchOver:
		return e.switchOver(ctx, r)
	case state.CreateSnapshot:
		return e.createSnapshot(ctx, r)
	case state.DropSnapshot:
		return "dropped", e.o.Snapshots.Drop(ctx, r)
	case state.InitializeModel, state.AlterModel, state.ActivateInstances:
		return "in force", nil // followModel applies the replicated state
	default:
		return "", sqlerr.New(sqlerr.FeatureNotSupported, "this agent cannot carry out %s", r.Kind)
	}
}

// drop removes an instance or successor. A missing one is not an error.
func (e *Executor) drop(ctx context.Context, name string) error {
	if e.o.Successors.Exists(name) {
		return e.o.Successors.Drop(ctx, name)
	}
	err := e.o.Instances.Drop(ctx, name)
	if sqlerr.Code(err) == sqlerr.UndefinedObject {
		return nil
	}
	return err
}

// build waits for the database first, because a request approved while this agent was down can arrive before the
// shadow and the mirror are ready.
func (e *Executor) build(ctx context.Context, c orchestrator.InstanceConfig, r state.Request) error {
	if err := e.o.Databases.WaitReady(ctx, c.Source); err != nil {
		return err
	}
	return e.o.Instances.Create(ctx, c, r.Hash, int64(r.ID))
}

// test runs the release test that an instance was built for. The report outlives the instance.
func (e *Executor) test(ctx context.Context, c orchestrator.InstanceConfig) (*rehearse.Report, error) {
	return e.o.Rehearsals.Release(ctx,
		rehearse.ReleaseRequest{Instance: c.Name, Script: c.Apply.Script, Params: c.Apply.With})
}

// receipt omits the verdict's reason, because every login can read a request's message.
func receipt(p *rehearse.Report) string { return fmt.Sprintf("rehearsal %d: %s", p.ID, p.Verdict) }

// switchOver is called again after an interruption.
func (e *Executor) switchOver(ctx context.Context, r state.Request) (string, error) {
	receipt, err := e.o.Successors.Switcher.Execute(ctx, r)
	if errors.Is(err, switchover.ErrUndecided) {
		err = fmt.Errorf("%w: %w", cluster.ErrUndecided, err)
	}
	return receipt, err
}

// createSnapshot first waits for the database, because the request may have been approved while this agent was down.
func (e *Executor) createSnapshot(ctx context.Context, r state.Request) (string, error) {
	if err := e.o.Databases.WaitReady(ctx, r.Target.Source); err != nil {
		return "", err
	}
	return e.o.Snapshots.Create(ctx, r)
}

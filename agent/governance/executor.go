package governance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"foreshadow/agent/database"
	"foreshadow/agent/governance/snapshots"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/agent/orchestrator/succession"
	"foreshadow/agent/orchestrator/successor"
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
		if c, ok, err := successorOf(r.Plan); ok || err != nil {
			return e.createSuccessor(ctx, c, r, err)
		}
		config, err := orchestrator.ParseConfig(r.Plan)
		if err != nil {
			return "", err
		}
		if p := e.tested(config); p != nil { // an attempt before a crash finished the work
			return receipt(p), e.drop(ctx, config.Name)
		}
		// A request approved while this agent was down can arrive before the shadow and the mirror are ready.
		if err := e.o.Databases.WaitReady(ctx, config.Source); err != nil {
			return "", err
		}
		if err := e.o.Instances.Create(ctx, config, r.Hash, int64(r.ID)); err != nil {
			return "", err
		}
		if config.Apply != nil {
			return e.test(ctx, config)
		}
		for _, b := range e.o.Instances.Backtests() {
			if config.Backtest != nil && b.Name == config.Name {
				return fmt.Sprintf("predictive instance %s is ready. %s", config.Name, b.Verdict), nil
			}
		}
		return fmt.Sprintf("predictive instance %s is ready", config.Name), nil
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

// tested returns the report of a release test whose temporary instance has already been built. The names of such
// instances are never reused.
func (e *Executor) tested(c orchestrator.InstanceConfig) *rehearse.Report {
	if c.Apply == nil || !c.Apply.Drop {
		return nil
	}
	for _, p := range e.o.Rehearsals.Reports() {
		if p.Kind == rehearse.Release && p.Instance == c.Name {
			return &p
		}
	}
	return nil
}

// test runs the release test that an instance was built for. The report outlives the instance.
func (e *Executor) test(ctx context.Context, c orchestrator.InstanceConfig) (string, error) {
	p, err := e.o.Rehearsals.Release(ctx,
		rehearse.ReleaseRequest{Instance: c.Name, Script: c.Apply.Script, Params: c.Apply.With})
	if c.Apply.Drop {
		if err = errors.Join(err, e.drop(context.WithoutCancel(ctx), c.Name)); err != nil {
			return "", err
		}
		return receipt(p), nil
	}
	if err != nil {
		return fmt.Sprintf("predictive instance %s is ready; its release could not be tested: %v", c.Name, err), nil
	}
	return fmt.Sprintf("predictive instance %s is ready; %s", c.Name, receipt(p)), nil
}

// receipt omits the verdict's reason, because every login can read a request's message.
func receipt(p *rehearse.Report) string { return fmt.Sprintf("rehearsal %d: %s", p.ID, p.Verdict) }

// successorOf parses a successor's plan. ok is false for an instance's plan.
func successorOf(plan string) (c successor.Config, ok bool, err error) {
	var p struct {
		Role string `json:"role"`
	}
	if err := json.Unmarshal([]byte(plan), &p); err != nil || p.Role == "" {
		return c, false, err
	}
	c, err = successor.ParseConfig(plan)
	return c, true, err
}

func (e *Executor) createSuccessor(ctx context.Context, c successor.Config, r state.Request, err error) (string, error) {
	if err != nil {
		return "", err
	}
	if err := e.o.Successors.Create(ctx, c, r.Hash, int64(r.ID)); err != nil {
		return "", err
	}
	return fmt.Sprintf("successor %s streams; foreshadow.successors says when it is ready", c.Name), nil
}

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

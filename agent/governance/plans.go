package governance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/agent/orchestrator/successor"
	"foreshadow/cluster/state"
)

// buildPlan is the plan of a CreateInstance request: an instancePlan, a releaseTestPlan or a successorPlan.
//
// The three share one request kind, and their JSON has no field for the type, because agents of earlier releases reject
// unknown kinds and fields.
type buildPlan interface {
	// execute carries out the approved request r, and returns its receipt.
	execute(ctx context.Context, e *Executor, r state.Request) (string, error)
}

type (
	// instancePlan builds an instance that is kept. If the plan has a migration, the migration is then tested.
	instancePlan struct{ orchestrator.InstanceConfig }
	// releaseTestPlan builds a temporary instance, tests a migration on it, and drops it.
	releaseTestPlan struct{ orchestrator.InstanceConfig }
	// successorPlan builds a standby that can replace the primary.
	successorPlan struct{ successor.Config }
)

// decodeBuildPlan parses the plan of a CreateInstance request.
func decodeBuildPlan(text string) (buildPlan, error) {
	var header struct {
		Role  string             `json:"role"`
		Apply orchestrator.Apply `json:"apply"`
	}
	if err := json.Unmarshal([]byte(text), &header); err != nil {
		return nil, fmt.Errorf("read plan: %w", err)
	}
	if header.Role != "" {
		c, err := successor.ParseConfig(text)
		return successorPlan{c}, err
	}
	c, err := orchestrator.ParseConfig(text)
	if header.Apply.Drop {
		return releaseTestPlan{c}, err
	}
	return instancePlan{c}, err
}

func (p instancePlan) execute(ctx context.Context, e *Executor, r state.Request) (string, error) {
	if err := e.build(ctx, p.InstanceConfig, r); err != nil {
		return "", err
	}
	ready := fmt.Sprintf("predictive instance %s is ready", p.Name)
	if p.Apply != nil {
		report, err := e.test(ctx, p.InstanceConfig)
		if err != nil {
			return fmt.Sprintf("%s; its release could not be tested: %v", ready, err), nil
		}
		return ready + "; " + receipt(report), nil
	}
	for _, b := range e.o.Instances.Backtests() {
		if p.Backtest != nil && b.Name == p.Name {
			return ready + ". " + b.Verdict, nil
		}
	}
	return ready, nil
}

func (p releaseTestPlan) execute(ctx context.Context, e *Executor, r state.Request) (string, error) {
	// The name is never reused, so a report with this name comes from an attempt before a crash.
	for _, report := range e.o.Rehearsals.Reports() {
		if report.Kind == rehearse.Release && report.Instance == p.Name {
			return receipt(&report), e.drop(ctx, p.Name)
		}
	}
	if err := e.build(ctx, p.InstanceConfig, r); err != nil {
		return "", err
	}
	report, err := e.test(ctx, p.InstanceConfig)
	if err = errors.Join(err, e.drop(context.WithoutCancel(ctx), p.Name)); err != nil {
		return "", err
	}
	return receipt(report), nil
}

func (p successorPlan) execute(ctx context.Context, e *Executor, r state.Request) (string, error) {
	if err := e.o.Successors.Create(ctx, p.Config, r.Hash, int64(r.ID)); err != nil {
		return "", err
	}
	return fmt.Sprintf("successor %s streams; foreshadow.successors says when it is ready", p.Name), nil
}

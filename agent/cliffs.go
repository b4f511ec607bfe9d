package agent

import (
	"context"
	"log/slog"
	"time"

	"foreshadow/agent/database"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/registry"
	"foreshadow/agent/predict/findings"
	"foreshadow/cluster/pace"
)

// cliffWatcher keeps the findings about future query plans current.
type cliffWatcher struct {
	databases        *database.Set
	instances        *orchestrator.Orchestrator
	forecastInterval time.Duration
	log              *slog.Logger
}

// run plans each database's statements on its plan-only instance: when that changes, and then at every fourth
// forecast interval. It is not part of a forecast run, because it needs the run's result.
func (w cliffWatcher) run(ctx context.Context) error {
	created, due := map[string]time.Time{}, map[string]time.Time{} // by database
	for range pace.Every(ctx, 5*time.Second) {
		for _, d := range w.databases.List() {
			instance := w.instances.QueryPlans.PlanInstance(d.Name)
			if instance.CreatedAt.Equal(created[d.Name]) && (instance.Name == "" || time.Now().Before(due[d.Name])) {
				continue
			}

			if err := d.Predictor.SetPlans(ctx, w.findCliffs(ctx, d, instance)); err != nil && ctx.Err() == nil {
				w.log.Warn("could not renew the findings about plans", "database", d.Name, "error", err)
			}
			created[d.Name], due[d.Name] = instance.CreatedAt, time.Now().Add(max(4*w.forecastInterval, time.Minute))
		}
	}
	return nil
}

func (w cliffWatcher) findCliffs(ctx context.Context, d *database.Database, instance registry.Instance) findings.Plans {
	plans := findings.Plans{Instance: instance.Name, WhatIf: instance.Volume != ""}
	if instance.Name == "" {
		return plans
	}

	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	if plans.Err = d.Predictor.RenewLoad(ctx); plans.Err == nil {
		plans.Cliffs, plans.Err = w.instances.QueryPlans.Cliffs(ctx, d.Name, instance.Name)
	}
	return plans
}

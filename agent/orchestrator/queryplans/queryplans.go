// Package queryplans applies the current forecast to a ready instance, to find out how its query plans change until the
// horizon. It leaves the instance unchanged.
package queryplans

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/builder"
	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/orchestrator/registry"
	"foreshadow/agent/orchestrator/servers"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/statement"
)

// Examiner leases the instances that it examines from Servers.
type Examiner struct {
	*servers.Servers
	Sources plan.Sources
	Schema  plan.Schema
	Now     func() time.Time
}

// PlanChanges compares the query plans of a source's statements today and at the horizon of a plan-only instance,
// ordered by added cost, highest first. The result includes statements that are unchanged or cannot be planned. Plans are
// compared only on some days, so one that comes and goes between two of them is missed.
func (e *Examiner) PlanChanges(ctx context.Context, of, name string) ([]planonly.Change, error) {
	return examinePlans(ctx, e, of, name, (*planonly.Server).Changes)
}

// Cliffs finds the statements of a source that can become much slower by the horizon of a plan-only instance.
func (e *Examiner) Cliffs(ctx context.Context, of, name string) ([]statement.Cliff, error) {
	return examinePlans(ctx, e, of, name, (*planonly.Server).Cliffs)
}

// PlanInstance returns the ready plan-only instance of a source with the latest future horizon, preferring those that
// follow the forecast. Its name is empty if there is none.
func (e *Examiner) PlanInstance(of string) (best registry.Instance) {
	all := e.Registry.List()
	slices.SortStableFunc(all, func(a, b registry.Instance) int { return b.Horizon.Compare(a.Horizon) })
	for _, i := range all {
		usable := i.Source == of && i.State == registry.Ready && i.Fidelity == plan.FidelityPlan && i.Horizon.After(e.Now())
		replacesWhatIf := best.Volume != "" && i.Volume == ""
		if usable && (best.Name == "" || replacesWhatIf) {
			best = i
		}
	}
	return best
}

// examinePlans calls examine with an instance's server and the current statistics and forecasts of its source.
func examinePlans[T any](ctx context.Context, e *Examiner, of, name string,
	examine func(*planonly.Server, context.Context, planonly.Outlook) ([]T, error),
) ([]T, error) {
	i, err := e.Registry.Lookup(name)
	if err != nil {
		return nil, err
	}
	c := *i.Config
	if c.Source != of {
		return nil, registry.ErrUnknownInstance(name)
	}
	if !c.PlanOnly() || !c.Horizon.After(e.Now()) {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q has no query plans for a future time", name).
			WithHint("Create one AT HORIZON with fidelity = plan.")
	}

	source, state, err := e.predict(ctx, c.Source, c.Horizon)
	if err != nil {
		return nil, err
	}
	lease, err := e.Use(ctx, name)
	if err != nil {
		return nil, err
	}
	defer lease.Release()

	conn, err := lease.Connect(ctx, name)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	m, err := plan.NewMasker(c) // values come from these statistics, so the key may differ from the build's
	if err != nil {
		return nil, err
	}
	ordinary := func(ctx context.Context, name string) (*pgx.Conn, error) {
		return lease.ConnectAs(ctx, inside.Approver, name)
	}
	from, err := builder.PlannerStatistics(ctx, source, ordinary, name, m)
	if err != nil {
		return nil, err
	}

	server := planonly.Server{Conn: conn, Files: lease, SearchPath: e.Schema.Properties(c.Source).SearchPath()}
	if c.Volume == "" {
		c.DataSeed.Growth = nil // an older forecast, which would make the dates depend on the instance
	}
	rows, failed := rowsOverTime(ctx, source, c, state, from.At)
	all, err := examine(&server, ctx,
		planonly.Outlook{From: from, Until: c.Horizon, Rows: rows, Statements: statements(state)})
	if err := cmp.Or(err, *failed); err != nil {
		return nil, fmt.Errorf("compare plans of predictive instance %q: %w", name, err)
	}
	return all, nil
}

// Scratch returns a server for index advice on an instance. Run it and all work on the server under WithHostDiskGuard.
// An instance without rows is not copied, so plan_changes and EXPLAIN of a write on it wait for the search's locks.
func (e *Examiner) Scratch(ctx context.Context, name string) (s host.Scratch, err error) {
	i, err := e.Registry.Lookup(name)
	if err != nil {
		return s, err
	}
	c := *i.Config
	s.Now = e.Now()
	if c.Horizon.After(s.Now) {
		source, state, err := e.predict(ctx, c.Source, c.Horizon)
		if err != nil {
			return s, err
		}
		rows, failed := rowsOverTime(ctx, source, c, state, s.Now)
		s.Rows = func(at time.Time) (map[string]float64, error) {
			all := rows(at)
			return all, *failed
		}
	}
	if c.PlanOnly() {
		s.Lease, err = e.Use(ctx, name)
	} else {
		s.Lease, err = e.Copy(ctx, name)
	}
	return s, err
}

package orchestrator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/agent/orchestrator/build/planonly"
	"foreshadow/agent/orchestrator/build/seed"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/statement"
)

// plannerStatistics returns the primary's planner statistics, masked if m is not nil. Masking casts values to column
// types, which can run user-defined code, so connect must open a session that is not a superuser.
func plannerStatistics(
	ctx context.Context, source Source, connect func(context.Context, string) (*pgx.Conn, error), name string, m *masking.Masker,
) (planonly.Statistics, error) {
	s, err := statistics(ctx, source)
	if err != nil || m == nil {
		return s, err
	}
	conn, err := connect(ctx, name)
	if err != nil {
		return s, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return s, s.Mask(ctx, conn, m.Mask)
}

// plan gives a plan-only instance the relation sizes and planner statistics projected to its horizon.
func (b *build) plan(ctx context.Context) (report seed.Report, err error) {
	c := b.config
	source, err := b.opts.Source(c.Source)
	if err != nil {
		return report, err
	}

	server := b.server
	b.op.enter("indexes and constraints")
	notes, err := server.Complete(ctx, c.Name, b.searchPath, b.post)
	if err != nil {
		return report, err
	}
	for _, n := range notes {
		report.Omit(n.Object, n.Text)
	}

	b.op.enter("statistics")
	conn, err := server.Connect(ctx, c.Name)
	if err != nil {
		return report, err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	to, err := plannerStatistics(ctx, source, server.ConnectToFill, c.Name, b.masker)
	if err != nil {
		return report, err
	}
	if !c.Horizon.IsZero() {
		rows := map[string]float64{}
		for _, g := range c.DataSeed.Growth {
			rows[g.Relation] = float64(g.Rows)
			report.Rows = append(report.Rows, seed.Row{Relation: g.Relation, SourceRows: g.RowsNow, ProjectedRows: g.Rows,
				ActualRows: 0, Bytes: -1, Check: seed.CheckRows, Result: "none; the planner expects the projected ones"})
		}
		to = to.Project(planonly.Projection{At: c.Horizon, Rows: rows})
	}
	return report, (&planonly.Server{Conn: conn, Files: server}).Apply(ctx, to)
}

// PlanChanges compares the query plans of a source's statements today and at the horizon of a plan-only instance,
// ordered by added cost, highest first. The result includes statements that are unchanged or cannot be planned.
func (o *Orchestrator) PlanChanges(ctx context.Context, of, name string) ([]planonly.Change, error) {
	return examinePlans(ctx, o, of, name, (*planonly.Server).Changes)
}

// Cliffs finds the statements of a source that can become much slower by the horizon of a plan-only instance.
func (o *Orchestrator) Cliffs(ctx context.Context, of, name string) ([]statement.Cliff, error) {
	return examinePlans(ctx, o, of, name, (*planonly.Server).Cliffs)
}

// PlanInstance returns the ready plan-only instance of a source with the latest future horizon, preferring those that
// follow the forecast. Its name is empty if there is none.
func (o *Orchestrator) PlanInstance(of string) (best Instance) {
	all := o.List()
	slices.SortStableFunc(all, func(a, b Instance) int { return b.Horizon.Compare(a.Horizon) })
	for _, i := range all {
		usable := i.Source == of && i.State == Ready && i.Fidelity == fidelityPlan && i.Horizon.After(o.opts.Now())
		if usable && (best.Name == "" || best.Volume != "" && i.Volume == "") {
			best = i
		}
	}
	return best
}

// examinePlans calls examine with an instance's server and the current statistics and forecasts of its source.
func examinePlans[T any](ctx context.Context, o *Orchestrator, of, name string,
	examine func(*planonly.Server, context.Context, planonly.Outlook) ([]T, error),
) ([]T, error) {
	i, err := o.lookup(name)
	if err != nil {
		return nil, err
	}
	c := i.record.Config
	if c.Source != of {
		return nil, errUnknownInstance(name)
	}
	if !c.planOnly() || !c.Horizon.After(o.opts.Now()) {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q has no query plans for a future time", name).
			WithHint("Create one AT HORIZON with fidelity = plan.")
	}

	source, state, err := o.opts.predict(ctx, c.Source, c.Horizon)
	if err != nil {
		return nil, err
	}
	lease, err := o.Use(ctx, name)
	if err != nil {
		return nil, err
	}
	defer lease.Release()

	conn, err := lease.Connect(ctx, name)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	m, err := newMasker(c) // values come from these statistics, so the key may differ from the build's
	if err != nil {
		return nil, err
	}
	ordinary := func(ctx context.Context, name string) (*pgx.Conn, error) {
		return lease.ConnectAs(ctx, inside.Approver, name)
	}
	from, err := plannerStatistics(ctx, source, ordinary, name, m)
	if err != nil {
		return nil, err
	}

	server := planonly.Server{Conn: conn, Files: lease, SearchPath: o.opts.Schema.Properties(c.Source).SearchPath()}
	rows, failed := rowsOverTime(ctx, source, c, state, from.At)
	all, err := examine(&server, ctx, planonly.Outlook{From: from, Until: c.Horizon, Rows: rows, Statements: statements(state)})
	if err == nil {
		err = *failed
	}
	if err != nil {
		return nil, fmt.Errorf("compare plans of predictive instance %q: %w", name, err)
	}
	return all, nil
}

// predict looks up a source and forecasts its state.
func (o *Options) predict(ctx context.Context, name string, at time.Time) (s Source, state forecast.PredictedState, err error) {
	if s, err = o.Source(name); err == nil {
		state, err = s.Predictor.PredictedState(ctx, at)
	}
	return s, state, err
}

// statements returns the statements of the forecast load, with their average rate and their share of execution time.
func statements(state forecast.PredictedState) []planonly.Statement {
	var out []planonly.Statement
	at, hours := map[string]int{}, map[string]float64{}
	total := 0.0
	for _, q := range state.AnticipatedQueryLoad {
		if q.Query == series.OwnStatement {
			continue
		}
		total += q.MsPerSec.P50
		id, err := strconv.ParseInt(q.Fingerprint, 10, 64)
		if err != nil { // the aggregate of all other statements
			continue
		}
		i, ok := at[q.Fingerprint]
		if !ok {
			i = len(out)
			at[q.Fingerprint] = i
			out = append(out, planonly.Statement{Text: q.Query, QueryID: id, Rows: q.RowsPerCall})
		}
		hours[q.Fingerprint]++
		out[i].Rate += (q.CallsPerSec.P50 - out[i].Rate) / hours[q.Fingerprint]
		out[i].Share += q.MsPerSec.P50
	}

	for i := range out {
		out[i].Share /= max(total, 1e-9)
	}
	return out
}

// rowsOverTime returns a function that gives each table's row count at any time up to the instance's horizon. Any
// difference between the planned counts and the forecast in state is interpolated linearly, so the counts at the
// horizon equal the plan's.
func rowsOverTime(ctx context.Context, source Source, c InstanceConfig, state forecast.PredictedState,
	from time.Time) (rows func(time.Time) map[string]float64, failed *error) {
	failed = new(error)
	planned := map[string]int64{}
	for _, g := range c.DataSeed.Growth {
		planned[g.Relation] = g.Rows
	}

	last := growth(state, c.DataSeed.Quantile, true)
	return func(at time.Time) map[string]float64 {
		out := map[string]float64{}
		state, err := source.Predictor.PredictedState(ctx, at)
		if err != nil {
			*failed = errors.Join(*failed, err)
			return out
		}
		for _, g := range growth(state, c.DataSeed.Quantile, true) {
			out[g.Relation] = float64(g.Rows)
		}
		passed := float64(at.Sub(from)) / float64(c.Horizon.Sub(from))
		for _, g := range last {
			if rows, ok := planned[g.Relation]; ok {
				out[g.Relation] += passed * float64(rows-g.Rows)
			}
		}
		return out
	}, failed
}

package orchestrator

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/orchestrator/local"
	"foreshadow/agent/orchestrator/masking"
	"foreshadow/agent/orchestrator/planonly"
	"foreshadow/agent/orchestrator/seed"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

// planner is what the primary's planner knows, as an instance may have it. Masking reads values as the types of columns,
// which can run code of the schema: connect opens a session for it that is no superuser's.
func planner(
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

// plan gives an instance without rows the sizes and the planner's statistics of its time.
func (b *build) plan(ctx context.Context) (report seed.Report, err error) {
	c := b.config
	source, err := b.opts.Source(c.Source)
	if err != nil {
		return report, err
	}
	server := b.server.(*local.Server) // its files are made longer
	b.op.enter("indexes and constraints")
	notes, err := server.Complete(ctx, c.Name, b.searchPath, b.post)
	if err != nil {
		return report, err
	}
	for _, n := range notes {
		report.Note(n.Object, n.Text)
	}
	b.op.enter("statistics")
	conn, err := server.Connect(ctx, c.Name)
	if err != nil {
		return report, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	to, err := planner(ctx, source, server.ConnectToFill, c.Name, b.masker)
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
	return report, (&planonly.Server{Conn: conn, Dir: server.DataDir()}).Apply(ctx, to)
}

// PlanChanges compares the plans of a source's statements today and at the horizon of an instance made with fidelity =
// plan. Those that add most cost come first. It includes statements that do not change or cannot be planned.
func (o *Orchestrator) PlanChanges(ctx context.Context, of, name string) ([]planonly.Change, error) {
	i, err := o.lookup(name)
	if err != nil {
		return nil, err
	}
	c := i.record.Config
	if c.Source != of {
		return nil, unknown(name)
	}
	if c.DataSeed.Fidelity != fidelityPlan || !c.Horizon.After(o.opts.Now()) {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "predictive instance %q has no plans of a time to come", name).
			WithHint("Create one AT HORIZON with fidelity = plan.")
	}
	source, err := o.opts.Source(c.Source)
	if err != nil {
		return nil, err
	}
	state, err := source.Predictor.PredictedState(ctx, c.Horizon)
	if err != nil {
		return nil, err
	}
	lease, _, err := o.use(ctx, name)
	if err != nil {
		return nil, err
	}
	defer lease.Release()
	conn, err := lease.Connect(ctx, name)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	m, err := newMasker(c) // statements have no constants, so that another key than the build's does
	if err != nil {
		return nil, err
	}
	ordinary := func(ctx context.Context, name string) (*pgx.Conn, error) {
		return lease.ConnectAs(ctx, inside.Approver, name)
	}
	from, err := planner(ctx, source, ordinary, name, m)
	if err != nil {
		return nil, err
	}
	server := planonly.Server{Conn: conn, Dir: lease.DataDir(), SearchPath: o.opts.properties(c.Source).SearchPath()}
	rows, failed := outlook(ctx, source, c, state, from.At)
	all, err := server.Changes(ctx, planonly.Outlook{From: from, Until: c.Horizon, Rows: rows, Statements: statements(state)})
	if err == nil {
		err = *failed
	}
	if err != nil {
		return nil, fmt.Errorf("compare plans of predictive instance %q: %w", name, err)
	}
	return all, nil
}

// statements are those of the forecast load, with their average rate and their share of the time.
func statements(state forecast.PredictedState) []planonly.Statement {
	var out []planonly.Statement
	at, hours := map[string]int{}, map[string]float64{}
	total := 0.0
	for _, q := range state.AnticipatedQueryLoad {
		if q.Query == series.OwnStatement {
			continue
		}
		total += q.MsPerSec.P50
		if _, err := strconv.ParseInt(q.Fingerprint, 10, 64); err != nil { // all others together
			continue
		}
		i, ok := at[q.Fingerprint]
		if !ok {
			i = len(out)
			at[q.Fingerprint] = i
			out = append(out, planonly.Statement{Text: q.Query})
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

// outlook gives the rows of tables at any time until an instance's horizon, at which they are the instance's. What it has
// more or less than the forecast, state, comes evenly.
func outlook(ctx context.Context, source Source, c InstanceConfig, state forecast.PredictedState,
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

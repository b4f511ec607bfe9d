package orchestrator

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/backtest"
	"foreshadow/agent/orchestrator/build/seed"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

type comparison struct {
	source       Source
	statements   []workload.Statement
	today, plain *backtest.Snapshot
	calls        []workload.Measurement // from today's copy; the other servers reuse its parameters
}

// measureReferences builds, measures and removes two copies: the database today, and the database at the cut without
// growth. Each copy temporarily acts as the instance's server, so the instance's limits and crash cleanup apply.
// measureReferences then completes the forecast in c.
func (o *Orchestrator) measureReferences(ctx context.Context, i *instance, c *InstanceConfig) (*comparison, error) {
	source, err := o.opts.Source(c.Source)
	if err != nil {
		return nil, err
	}
	if source.RenewLoad != nil {
		if err := source.RenewLoad(ctx); err != nil {
			return nil, err
		}
	}

	state, err := source.Predictor.PredictedState(ctx, o.opts.Now().Add(24*time.Hour))
	if err != nil {
		return nil, err
	}
	run := &comparison{source: source}
	for _, q := range backtest.Busiest(state.AnticipatedQueryLoad) {
		run.statements = append(run.statements, workload.Statement{Text: q.Query, Rate: 1, Rows: q.RowsPerCall})
	}
	today, plain := *c, *c
	today.Backtest, today.DataSeed.LSN, today.DataSeed.Growth = nil, c.Backtest.TodayLSN, nil
	plain.Horizon, plain.DataSeed.Growth = c.Backtest.Cut, nil
	if run.today, err = o.measureReference(ctx, i, run, today, "copy of today"); err != nil {
		return nil, err
	}
	if run.plain, err = o.measureReference(ctx, i, run, plain, "copy of the cut"); err != nil {
		return nil, err
	}
	return run, forecastFromCut(ctx, source, c, run.plain.Rows)
}

func (o *Orchestrator) measureReference(ctx context.Context, i *instance, run *comparison, c InstanceConfig,
	kind string) (s *backtest.Snapshot, err error) {
	op := o.operations.begin(kind, c.Name)
	defer func() { op.end(err) }()
	b := &build{opts: &o.opts, config: c, op: op}
	r := &record{Config: c, ClockOffset: clockOffset(c)}
	if _, err = o.buildServer(ctx, i, b, r); err == nil {
		s, err = run.measure(ctx, b)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", kind, err) // the caller removes the server
	}
	i.setServer(nil)
	return s, o.backend(r).remove(ctx, &c)
}

// measure measures the server of a finished build, as the role that sees all rows.
func (run *comparison) measure(ctx context.Context, b *build) (*backtest.Snapshot, error) {
	b.op.enter("backtest")
	l := lease(&b.config, b.server)
	o := workload.Options{Statements: run.statements, Seed: 1, Horizon: b.config.Horizon,
		Guard:   workload.NewGuard(l.Control, run.source.SystemID),
		Connect: func(ctx context.Context) (*pgx.Conn, error) { return l.ConnectForLoad(ctx, inside.Approver, l.Name) }}
	conn, err := o.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	s, err := backtest.Count(ctx, conn)
	if err != nil || len(o.Statements) == 0 {
		return s, err
	}

	calls, err := workload.Measure(ctx, o, run.calls, b.config.Horizon.Sub(b.config.PlannedAt))
	if sqlerr.Code(err) == sqlerr.ObjectNotInState { // none of the statements can run
		calls, err = slices.Repeat([]workload.Measurement{{Failure: "the server refuses it"}}, len(o.Statements)), nil
	}
	if run.calls == nil {
		run.calls = calls
	}
	for i, m := range calls {
		s.Statements = append(s.Statements, backtest.Statement{Text: o.Statements[i].Text, Plan: m.Plan,
			Failure: m.Failure, Rows: m.Rows, Buffers: m.Buffers})
	}
	return s, err
}

// finishBacktest measures the instance, stores the result and adds the verdict to the report.
func (o *Orchestrator) finishBacktest(ctx context.Context, run *comparison, b *build, report *seed.Report) error {
	predicted, err := run.measure(ctx, b)
	if err != nil {
		return err
	}

	c := b.config
	losses := backtest.Losses{Overwritten: report.Overwritten}
	if c.Backtest.Basis == fromCreationTimes {
		if losses.Deleted, err = deletedShares(ctx, run.source.Store, time.Time{}); err != nil {
			return err
		}
	}

	r := &BacktestResult{Name: c.Name, Source: c.Source, Cut: c.Backtest.Cut, Today: c.Horizon,
		Lines: backtest.Compare(run.today, predicted, run.plain, losses)}
	subject := fmt.Sprintf("Predicted from the %s of %s for %s", strings.ReplaceAll(c.Backtest.Basis, "_", " "),
		r.Cut.Format(time.DateOnly), r.Today.Format(time.DateOnly))
	if c.DataSeed.Quantile != 0.5 {
		subject += fmt.Sprintf(" at quantile %g", c.DataSeed.Quantile)
	}
	r.Verdict = backtest.Verdict(subject, r.Lines)
	report.Rows = append(report.Rows, seed.Row{SourceRows: -1, ProjectedRows: -1, ActualRows: -1, Bytes: -1,
		Check: "backtest", Result: r.Verdict})
	return o.storeBacktest(r)
}

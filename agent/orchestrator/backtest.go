package orchestrator

import (
	"context"
	"fmt"

	"foreshadow/agent/orchestrator/backtest"
	"foreshadow/agent/orchestrator/builder"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/orchestrator/registry"
)

// runBacktest measures the references, which completes the job's forecast. It then runs the job, compares the instance
// with the references, and stores the result.
func (o *Orchestrator) runBacktest(ctx context.Context, i *registry.Entry, job *builder.Job) (report fidelity.Report, err error) {
	job.Progress.Enter("copies for the backtest")
	source, err := o.opts.Source(job.Config.Source)
	if err != nil {
		return report, err
	}
	run, err := backtest.Start(ctx, source, o.opts.Now())
	if err != nil {
		return report, err
	}
	if err := run.MeasureReferences(ctx, &job.Config, o.referenceServers(ctx, i)); err != nil {
		return report, err
	}

	if report, err = o.builder.Run(ctx, *job); err != nil {
		return report, err
	}

	job.Progress.Enter("backtest")
	result, err := run.Finish(ctx, job.Config, i.CurrentServer(), &report)
	if err != nil {
		return report, err
	}
	return report, o.Backtests.Store(result)
}

// referenceServers lets each reference act as the instance's server for a while. The instance's limits therefore apply
// to it, and so does the cleanup after a failure or a crash.
func (o *Orchestrator) referenceServers(ctx context.Context, i *registry.Entry) backtest.WithServer {
	return func(c plan.InstanceConfig, kind string, use func(*host.Server) error) (err error) {
		op := o.Operations.Begin(kind, c.Name)
		defer func() { op.End(err) }()

		job := o.newJob(i, registry.Record{Config: c, ClockOffset: c.ClockOffset()}, op)
		if _, err := o.builder.Run(ctx, job); err != nil {
			return fmt.Errorf("%s: %w", kind, err)
		}

		op.Enter("backtest")
		if err := use(i.CurrentServer()); err != nil {
			return fmt.Errorf("%s: %w", kind, err)
		}
		return o.Servers.RemoveHost(ctx, i)
	}
}

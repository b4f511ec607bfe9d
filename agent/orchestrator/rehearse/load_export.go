package rehearse

import (
	"context"

	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/orchestrator/workload"
)

// Workload returns the load that RUN LOAD would run on an instance with the given parameters, and a function that
// compares a replay of it with the primary.
func Workload(ctx context.Context, r *Runner, lease *inside.Lease, params map[string]string) (workload.Options,
	func(...*workload.Report) *Fidelity, error) {
	t := &trial{r: r, lease: lease, load: &projection{}}
	var err error
	if t.options, err = readLoadOptions(params); err == nil {
		t.source, err = r.opts.Source(lease.Source)
	}
	if err == nil && t.options.projected {
		t.load, err = r.project(ctx, t.source, lease.Horizon, t.options)
	}
	if err != nil {
		return workload.Options{}, nil, err
	}
	t.load.statements = append(t.load.statements, t.options.own...)
	o, err := t.workload(ctx)
	return o, t.load.fidelity, err
}

// CheckLoad validates the parameters of a load.
func CheckLoad(params map[string]string) error {
	_, err := readLoadOptions(params)
	return err
}

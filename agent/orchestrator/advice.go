package orchestrator

import (
	"context"
	"time"

	"foreshadow/agent/orchestrator/host"
)

// Scratch returns a server for index advice on an instance. Run it and all work on the server under WithHostDiskGuard.
func (o *Orchestrator) Scratch(ctx context.Context, name string) (s host.Scratch, err error) {
	i, err := o.lookup(name)
	if err != nil {
		return s, err
	}
	c := i.record.Config
	s.Now = o.opts.Now()
	if c.Horizon.After(s.Now) {
		source, state, err := o.opts.predict(ctx, c.Source, c.Horizon)
		if err != nil {
			return s, err
		}
		rows, failed := rowsOverTime(ctx, source, c, state, s.Now)
		s.Rows = func(at time.Time) (map[string]float64, error) { all := rows(at); return all, *failed }
	}
	if c.planOnly() {
		s.Lease, err = o.Use(ctx, name)
	} else {
		s.Lease, err = o.Copy(ctx, name)
	}
	return s, err
}

package workload

import (
	"context"

	"foreshadow/sql/sqlerr"
)

// Replay is a load whose parameters are chosen once, so that it makes the same calls before and after a change, on any
// copy of the instance. The options passed to its methods must have the same statements. It keeps no connection
// open. It is not safe for concurrent use, except that Probe may be called once Run has begun its schedule.
type Replay struct {
	l        *load
	calls    map[int][][][]byte // the parameter sets of each statement's probe
	deferred map[int]bool       // Probe.Deferred of each statement's first probe
}

// NewReplay samples the rows of a copy and chooses parameters.
func NewReplay(ctx context.Context, o Options) (*Replay, error) {
	l, err := openAny(ctx, o)
	if err != nil {
		return nil, err
	}
	defer l.close()
	r := &Replay{l: l, calls: map[int][][][]byte{}, deferred: map[int]bool{}}
	for _, i := range l.busiest {
		if known := l.remembered(i); known != nil {
			r.calls[i] = known.calls
			r.deferred[i] = known.probe.Deferred
			continue
		}
		for n := range probeCalls {
			r.calls[i] = append(r.calls[i], l.recipes[i].values(draw(o.Seed).next(n)))
		}
	}
	return r, nil
}

// Skipped returns the statements that cannot run.
func (r *Replay) Skipped() []Skipped { return r.l.skipped }

// Redraw probes a statement with parameters that are chosen on the changed copy. It keeps the statement's callers and
// states, because choosing them again would avoid the errors that the change causes. The probe has no calls if
// the statement cannot run, or if all calls violate a key.
func (r *Replay) Redraw(ctx context.Context, o Options, index int) (*Probe, error) {
	single := o
	single.Statements = o.Statements[index : index+1]
	single.Groups = nil
	single.Roles = nil
	redrawn, err := NewReplay(ctx, single)
	if err != nil || len(redrawn.Skipped()) > 0 {
		return &Probe{}, err
	}
	redrawn.l.callers[0] = r.l.callers[index]

	all := func(int) bool { return true }
	probes, err := redrawn.Probe(ctx, o, all)
	if err != nil {
		return nil, err
	}
	p := probes[0]
	p.Index = index

	var withStates []Outcome
	if states := r.l.recipes[index].states.parameters; len(states) > 0 {
		for n, values := range redrawn.calls[0] {
			for _, i := range states {
				values[i] = r.calls[index][n][i]
			}
		}
		if probes, err = redrawn.Probe(ctx, o, all); err != nil {
			return nil, err
		}
		withStates = probes[0].Calls
		p.WritesStates = true
	}
	p.Calls = conclusiveCalls(p.Calls, withStates)
	return p, nil
}

// conclusiveCalls omits the calls whose values violate a key, and adds the errors that the others have only with the
// application's states. A duplicate key is not such an error, because a state is drawn regardless of the row's other values.
func conclusiveCalls(calls, withStates []Outcome) (kept []Outcome) {
	for n, call := range calls {
		if call.ViolatesKey() {
			continue
		}
		if n < len(withStates) && withStates[n].Err != nil && withStates[n].Err.Code != sqlerr.UniqueViolation {
			call = withStates[n]
		}
		kept = append(kept, call)
	}
	return kept
}

// Run is like the function Run, but ignores o.Goal.
func (r *Replay) Run(ctx context.Context, o Options) (_ *Report, err error) {
	r.l.o = o
	if r.l.watch, err = o.connect(ctx, o.Connect, watchName); err != nil {
		return nil, err
	}
	defer r.l.close()
	return r.l.run(ctx, o.Factor, o.Duration)
}

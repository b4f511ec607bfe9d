package governance

import (
	"context"
	"encoding/json"
	"errors"
	"maps"

	"foreshadow/agent/orchestrator/builder/masking/rules"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/cluster/state"
	"foreshadow/sql/engine"
	"foreshadow/sql/summary"
)

// summarizer is a plan that describes itself in its own words. The summary of any other plan lists all of its fields.
type summarizer interface {
	Summarize(*summary.Items, summary.Fields)
}

// Summary describes a request for its approvers, or is empty if the plan is hidden. It uses only what the request's hash
// covers.
func Summary(r state.Request) (s summary.Items) {
	if r.Plan == "" {
		return nil
	}
	s.Add("%s %s", r.Title(), r.Target)

	decoded, stored, err := decodePlan(r)
	if err != nil {
		s.Add("warning: this agent cannot decode the plan (%v); read SHOW REQUEST %d PLAN before approving", err, r.ID)
	}
	if p, ok := decoded.(summarizer); ok {
		p.Summarize(&s, stored)
	} else {
		s.List(stored)
	}
	return s
}

// SummaryWithCopies returns a function that adds to Summary a warning about unmasked copies of masked columns. The warning
// is derived from rows, so only account members get it.
func SummaryWithCopies(masker rules.Masker) func(context.Context, engine.Login, state.Request) summary.Items {
	return func(ctx context.Context, login engine.Login, r state.Request) summary.Items {
		s := Summary(r)
		if c := instanceOf(r); c != nil && c.Masking != nil && login.Account != "" {
			if warning := masker.WarnOfCopies(ctx, r, *c.Masking); warning != "" {
				s.Add("warning: %s", warning)
			}
		}
		return s
	}
}

// instanceOf returns the instance that a request builds, or nil.
func instanceOf(r state.Request) *plan.InstanceConfig {
	decoded, _, _ := decodePlan(r) // Summary reports the error
	switch p := decoded.(type) {
	case *plan.InstanceConfig:
		return p
	case *plan.Alteration:
		return p.Build
	}
	return nil
}

// decodePlan returns a request's plan as the struct of its kind, and as it is stored. A key that the struct lacks is an
// error, because the struct cannot describe it; the stored fields are still returned.
func decodePlan(r state.Request) (any, summary.Fields, error) {
	stored, err := summary.Parse(r.Plan)
	if err != nil {
		return nil, nil, err
	}

	decoded := emptyPlan(r.Interpreted().Kind)
	if decoded == nil {
		return nil, stored, errors.New("unknown request kind")
	}

	text := []byte(r.Plan)
	if _, ok := decoded.(*plan.Alteration); ok {
		// An alteration also stores the request's arguments as keys, which are not fields of its struct.
		fields := maps.Clone(stored)
		for name := range r.Args {
			delete(fields, name)
		}
		text, _ = json.Marshal(fields) // cannot fail for values that were read from JSON
	}

	if err := state.DecodePlan(string(text), decoded); err != nil {
		return nil, stored, err
	}
	return decoded, stored, nil
}

package servers

import (
	"context"
	"slices"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/registry"
)

// Differences returns how the instance of a record differs from the primary now. If exact is set, it first waits until
// the agent has seen the primary's latest changes.
func (s *Servers) Differences(ctx context.Context, r registry.Record, exact bool) (difference.Record, error) {
	outgrown, err := s.Outgrown(ctx, r)
	return slices.Concat(outgrown, r.BuiltDifferences()), err
}

// Outgrown returns the tables that have far more rows on the primary than when the instance was built.
func (s *Servers) Outgrown(ctx context.Context, r registry.Record) (difference.Record, error) {
	source, err := s.Builder.Sources(r.Config.Source)
	if err != nil || source.RowCounts == nil || r.Config.PlanOnly() {
		return nil, err
	}
	counts, err := source.RowCounts(ctx)
	return r.Outgrown(counts), err
}

package release

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/statement"
)

// selectLoad sets the forecast load, and adds the other statements that the primary and its standbys know.
func (t *measurement) selectLoad(ctx context.Context, instance host.Details) (err error) {
	if t.source, err = t.runner.Source(instance.Source); err != nil {
		return err
	}

	o := t.options.load
	o.CalledWithin = t.options.calledWithin
	o.CatalogChanges = t.Kind == judge.Upgrade
	o.WithStandbys = t.Kind != judge.Settings // each server has its own settings
	counters := t.readCounters(ctx)           // before the statements, which must cover all calls that the counters show
	if t.Projection, err = load.Project(ctx, t.runner, t.source, instance.Horizon, o, true); err != nil {
		return err
	}
	t.Dismissed = o.Dismissed()
	t.Projection.AddRare()
	t.Projection.AddStandbys()
	t.Activity = t.readActivity(ctx, counters)
	for _, s := range t.Projection.Statements {
		t.Queries = append(t.Queries, facts.ParseQuery(s.Text))
	}
	t.callsBefore = readCallCounts(t.source, t.runner.Now())
	return nil
}

// needsJudging reports whether a statement that cannot be replayed is a gap in the test. Maintenance, session commands
// and monitoring queries are not.
func needsJudging(s workload.Skipped) bool {
	if s.Utility {
		parsed, _ := statement.Parse(s.Text)
		return slices.Contains([]string{"CALL", "EXECUTE"}, cmp.Or(parsed.Command, s.Text))
	}
	return !strings.Contains(s.Text, "pg_stat_")
}

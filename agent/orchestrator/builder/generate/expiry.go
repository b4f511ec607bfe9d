package generate

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/quote"
)

// minReplayedLifetime is the shortest lifetime for which rows can be replayed. A replay omits up to six days of the
// youngest rows; see window.
const minReplayedLifetime = 3 * week

// canExpireByAge reports whether a table of expiring rows can be replayed. That is needed if many of today's rows
// remain, or if the new rows belong to other parents, as in a queue of cases. No row may depend on those that expire.
func (p *turnoverPlanner) canExpireByAge(t *table) bool {
	for range p.schema.referencesTo(t) {
		return false
	}
	parentExpires := slices.ContainsFunc(t.fks, func(f *foreignKey) bool { return f.parent.DeletedShare >= mostlyDeleted })
	if !t.HasCreationTime() || t.rounds == 0 || !p.canRenew(t) || parentExpires {
		return false
	}

	lifetime := p.opts.untilHorizon().Seconds() / t.rounds
	parentGrows := slices.ContainsFunc(t.fks, func(f *foreignKey) bool {
		return f.parent.HasCreationTime() && f.parent.Target > f.parent.Rows
	})
	return t.rounds <= 0.5 || (lifetime >= minReplayedLifetime.Seconds() && parentGrows)
}

// planExpiry gives the table as many young rows at the horizon as it has today.
func (p *turnoverPlanner) planExpiry(ctx context.Context, t *table) error {
	if t.Target < 0 {
		t.Target = t.Rows
	}
	err := p.db.Scanf(ctx, &t.renewed, "SELECT (count(*)::float8 * %d / %d)::bigint FROM %s t WHERE %s > %s",
		min(t.Target, t.Rows), t.Rows, t, t.Time.At("t"), dataset.Timestamp(p.opts.From.Add(-p.opts.untilHorizon())))
	t.expiresByAge = t.renewed > 0
	return err
}

// expire deletes the rows that no longer exist at the horizon. The new rows must be staged, and not yet inserted.
func (g *Generator) expire(ctx context.Context, t *table) error {
	if !t.expiresByAge {
		return nil
	}

	cohort := func(now string) string {
		return fmt.Sprintf("floor((date_part('epoch', %s) - date_part('epoch', %s)) / %.0f)", now, t.Time.At("t"),
			max(1, g.opts.untilHorizon().Seconds()/4))
	}

	join := ""
	parentChanges := "false"
	if s := t.subject; t.followsHeirs() && t.limitsKinds() { // a queue entry ends when something happens to its subject
		join = fmt.Sprintf(" LEFT JOIN (SELECT DISTINCT key FROM %s) heir ON heir.key = %s", s.parent.heirsName,
			dataset.ColumnList("t", s.Columns))
		parentChanges = "heir.key IS NOT NULL"
	}

	statement := quote.Fill(sqlFile("expire"), quote.Fields{
		"table":             t,
		"cohort_today":      cohort(dataset.Timestamp(g.opts.From)),
		"cohort_at_horizon": cohort(dataset.Timestamp(g.opts.To)),
		"created":           t.Time.At("t"),
		"join":              join,
		"parent_changes":    parentChanges,
		"survivors":         max(0, t.Target-t.NewRows),
	})
	if err := g.db.Run(ctx, statement); err != nil {
		return err
	}
	t.Shrunk = true
	_, err := g.db.Rewrite(ctx, t.Table, nil, dataset.InPlace, "expired rows still take space")
	return err
}

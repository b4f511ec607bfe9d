package seed

import (
	"context"
	"fmt"
	"slices"
)

// minReplayedLifetime is the shortest lifetime for which rows can be replayed. A replay omits up to six days of the
// youngest rows; see window.
const minReplayedLifetime = 3 * week

// canExpireByAge reports whether a table of expiring rows can be replayed. That is needed if many of today's rows
// remain, or if the new rows belong to other parents, as in a queue of cases. No row may depend on those that expire.
func (p *planner) canExpireByAge(t *table) bool {
	for range p.shape.referencesTo(t) {
		return false
	}
	if !t.created() || t.rounds == 0 || !p.canRenew(t) ||
		slices.ContainsFunc(t.fks, func(f *foreignKey) bool { return f.parent.deleted >= mostlyDeleted }) {
		return false
	}

	lifetime := p.opts.To.Sub(p.opts.From).Seconds() / t.rounds
	return t.rounds <= 0.5 || lifetime >= minReplayedLifetime.Seconds() &&
		slices.ContainsFunc(t.fks, func(f *foreignKey) bool { return f.parent.created() && f.parent.target > f.parent.n })
}

// planExpiry gives the table as many young rows at the horizon as it has today.
func (p *planner) planExpiry(ctx context.Context, t *table) error {
	if t.target < 0 {
		t.target = t.n
	}
	err := p.db.scan(ctx, &t.renewed, "SELECT (count(*)::float8 * %d / %d)::bigint FROM %s t WHERE %s > %s",
		min(t.target, t.n), t.n, t.from(), t.time.at("t"), timestamp(p.opts.From.Add(-p.opts.To.Sub(p.opts.From))))
	t.expiresByAge = t.renewed > 0
	return err
}

// expire deletes the rows that no longer exist at the horizon. The new rows must be staged, and not yet inserted.
func (g *grower) expire(ctx context.Context, t *table) error {
	if !t.expiresByAge {
		return nil
	}
	cohort := func(now string) string {
		return fmt.Sprintf("floor((date_part('epoch', %s) - date_part('epoch', %s)) / %.0f)", now, t.time.at("t"),
			max(1, g.opts.To.Sub(g.opts.From).Seconds()/4))
	}
	join, parentChanges := "", "false"
	if s := t.subject; t.followsHeirs() && t.limitsKinds() { // a queue entry ends when something happens to its subject
		join = fmt.Sprintf(" LEFT JOIN (SELECT DISTINCT key FROM %s) heir ON heir.key = %s", s.parent.heirsName,
			columnList("t", s.columns))
		parentChanges = "heir.key IS NOT NULL"
	}

	if err := g.db.execf(ctx, sqlFile("expire"), t.from(), cohort(timestamp(g.opts.From)), cohort(timestamp(g.opts.To)),
		t.time.at("t"), join, parentChanges, max(0, t.target-t.m)); err != nil {
		return err
	}
	t.shrunk = true
	_, err := g.rewrite(ctx, t, nil, inPlace, "expired rows still take space")
	return err
}

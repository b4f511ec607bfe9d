package seed

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/change"
)

// addPastStates makes the state a part of the phase, if the change history knows the models' states at a time. Today's
// rows show an earlier state only through their events and children. name is that of a new support table.
func (p *planner) addPastStates(ctx context.Context, t *table, state *column, d *description, name string,
	at time.Time) error {
	t.knowsPast = false // the history may have covered only a shorter first period
	i := slices.IndexFunc(p.opts.Relations, func(r change.Relation) bool { return r.Schema == t.schema && r.Name == t.name })
	if p.opts.LSNAt == nil || i < 0 || t.partitioned || t.sampled {
		return nil
	}
	lsn, err := p.opts.LSNAt(ctx, at.Add(p.opts.Backdate))
	if err != nil { // the history does not reach back so far
		return ctx.Err()
	}

	k := t.primaryKey()
	if err := p.db.execf(ctx, "CREATE UNLOGGED TABLE %s (%s %s, %s %s)", name, k.ident(), k.typeName, state.ident(),
		state.typeName); err != nil {
		return err
	}
	place := target{root: &table{}, name: strings.Split(name, "."), columns: map[string]*column{k.name: k, state.name: state}}
	load := loader{db: p.db, opts: p.opts, shape: p.shape, report: &Report{}, begun: map[string]bool{t.label(): true},
		progress: &progress{report: func(string, string, int64, int64) {}}}
	load.opts.LSN = lsn
	if err := load.loadOne(ctx, relation{p.opts.Relations[i], place}); err != nil { // the table's own history is shorter
		return p.db.exec(ctx, "ROLLBACK")
	}

	var filled bool // the column may be newer
	if err := p.db.scan(ctx, &filled, "SELECT count(%s) > 0 FROM %s", state.ident(), name); err != nil || !filled {
		return err
	}

	d.joins += fmt.Sprintf(" LEFT JOIN %s past ON past.%s = t.%[2]s", name, k.ident())
	d.phase = append(d.phase, fmt.Sprintf("CASE WHEN v.is_model THEN past.%s ELSE t.%[1]s END", state.ident()))
	t.knowsPast = true
	p.report.note(t, CheckNote, "%s ages as in the change history since %s; once that expires, the same seed gives other rows",
		state.name, at.Add(p.opts.Backdate).UTC().Format(time.DateOnly))
	return nil
}

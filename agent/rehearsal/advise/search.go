package advise

import (
	"context"
	"errors"
	"math"
	"slices"
	"sort"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/statement"
)

const (
	notable   = 0.1  // change of a statement's cost or buffers that counts as better or worse
	minCost   = 50   // planner cost that an index must save in each call of some statement
	minGain   = 0.01 // share of the load's remaining cost that an index must save, after its cost to writes
	entryCost = 4    // planner cost of writing an index entry: the default cost of a random page
)

// effect is a statement's cost, or its buffers, without and with an index.
type effect struct {
	q             *query
	before, after float64
}

func (e effect) better() bool { return e.after < (1-notable)*e.before }

// worse is false for a write, whose new index entries are counted from the change log.
func (e effect) worse() bool { return e.q.Kind == statement.Read && e.after > (1+notable)*e.before+1 }

func (e effect) matters() bool { return e.better() && e.before-e.after >= minCost }

// saved returns the total saving per second.
func saved(effects []effect) (sum float64) {
	for _, e := range effects {
		sum += e.q.rate * (e.before - e.after)
	}
	return sum
}

// try calls do in a transaction in which the given indexes exist. They are created while their tables are empty, and
// then get files of their estimated size. Only the advised ones are enabled.
func (r *run) try(ctx context.Context, indexes []*index, do func(*planonly.Trial) error) error {
	if err := r.server.Prepare(ctx); err != nil {
		return err
	}
	return r.server.Try(ctx, r.stats.Settings, func(t *planonly.Trial) error {
		var empty planonly.Statistics
		for _, s := range r.statistics(indexes).Tables {
			empty.Tables = append(empty.Tables, planonly.Table{Schema: s.Schema, Name: s.Name})
		}
		if err := t.Install(ctx, empty); err != nil {
			return err
		}

		for _, x := range indexes {
			sql, _ := x.create()
			err := pgx.BeginFunc(ctx, t.Tx, func(tx pgx.Tx) error { _, err := tx.Exec(ctx, sql); return err })
			if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code[:2] == "42" { // no B-tree operator class, for example
				x.queries = nil
			} else if err != nil {
				return err
			} else if err := enable(ctx, t.Tx.Conn(), x, slices.Contains(r.advised, x)); err != nil {
				return err
			}
		}

		if err := t.Install(ctx, r.statistics(indexes)); err != nil {
			return err
		}
		return do(t)
	})
}

// statistics returns the instance's statistics with additional indexes, and estimates the sizes of these.
func (r *run) statistics(indexes []*index) planonly.Statistics {
	s := r.stats
	s.Tables = slices.Clone(s.Tables)
	byName := map[[2]string]*planonly.Table{}
	for i, t := range s.Tables {
		byName[[2]string{t.Schema, t.Name}] = &s.Tables[i]
	}
	for _, x := range indexes {
		var bytes int64
		for _, leaf := range x.table.leaves {
			bytes += byName[[2]string{leaf.Schema, leaf.Name}].AddIndex(x.name(leaf), x.columns, x.table.share(x.where))
		}
		if !slices.Contains(r.advised, x) { // otherwise it may have been measured
			x.bytes = bytes
		}
	}
	return s
}

// enable shows or hides an index. The planner ignores an invalid index.
func enable(ctx context.Context, conn *pgx.Conn, x *index, on bool) error {
	_, names := x.create()
	_, err := conn.Exec(ctx, "UPDATE pg_index SET indisvalid = $2 WHERE indexrelid = ANY ($1::text[]::regclass[])", names, on)
	return err
}

// cost returns the mean planner cost of a statement's calls, or -1 if none can be planned.
func cost(ctx context.Context, t *planonly.Trial, q *query) float64 {
	var sum, n float64
	for _, sql := range q.calls {
		if plan, err := t.Explain(ctx, sql); err == nil {
			sum, n = sum+plan.Cost, n+1
		}
	}
	if n == 0 {
		return -1
	}
	return sum / n
}

// toggled returns the costs of an index's statements while the index is switched on or off. It keeps the costs in known.
func toggled(ctx context.Context, t *planonly.Trial, x *index, on bool, known map[*query]float64) (map[*query]float64, error) {
	if len(known) == len(x.queries) {
		return known, nil
	}
	err := enable(ctx, t.Tx.Conn(), x, on)
	for _, q := range x.queries {
		if _, ok := known[q]; !ok {
			if known[q] = cost(ctx, t, q); known[q] < 0 {
				known[q] = q.cost
			}
		}
	}
	return known, errors.Join(err, enable(ctx, t.Tx.Conn(), x, !on))
}

// search repeatedly chooses the candidate with the highest gain per byte.
func (r *run) search(ctx context.Context, t *planonly.Trial) (chosen []*index, err error) {
	for _, q := range r.queries {
		q.cost = max(0, cost(ctx, t, q))
	}
	for _, x := range r.candidates {
		x.costs = map[*query]float64{}
	}

	initial := r.cost()
	for room := r.room; ; {
		var best *index
		var highest float64
		for i, x := range r.candidates {
			if x.queries == nil || x.rejected != "" || x.bytes > room || slices.ContainsFunc(chosen, x.within) ||
				slices.ContainsFunc(r.advised, func(y *index) bool { return x.within(y) || y.within(x) }) {
				continue
			}
			r.step("search", int64(i), int64(len(r.candidates)), "candidates")
			if _, err := toggled(ctx, t, x, true, x.costs); err != nil {
				return nil, err
			}
			x.effects = x.compare(func(q *query) (float64, float64) { return q.cost, x.costs[q] })
			// A tenth of the table is added to each size, so that the gain decides between very small indexes.
			if perByte := r.net(ctx, x) / float64(x.bytes+x.table.stats.Size.Pages*8192/10); perByte > highest {
				best, highest = x, perByte
			}
		}

		if best == nil {
			break
		}
		if err := enable(ctx, t.Tx.Conn(), best, true); err != nil {
			return nil, err
		}
		chosen, room = append(chosen, best), room-best.bytes
		for _, e := range best.effects {
			e.q.cost = e.after
			for _, x := range r.candidates {
				delete(x.costs, e.q)
			}
		}
	}
	return r.prune(ctx, t, chosen, initial)
}

// prune removes the choices that later ones have made unnecessary, and gives each other one the gain that it adds to the
// rest, as a share of the initial cost.
func (r *run) prune(ctx context.Context, t *planonly.Trial, chosen []*index, initial float64) ([]*index, error) {
	for _, x := range slices.Clone(chosen) {
		covered := slices.ContainsFunc(chosen, func(y *index) bool { return y != x && x.within(y) })
		without, err := toggled(ctx, t, x, false, map[*query]float64{})
		x.effects = x.compare(func(q *query) (float64, float64) { return without[q], q.cost })
		x.gain = saved(x.effects) / initial
		if err == nil && (covered || r.net(ctx, x) == 0) {
			chosen, err = slices.DeleteFunc(chosen, func(y *index) bool { return y == x }), enable(ctx, t.Tx.Conn(), x, false)
			for _, e := range x.effects {
				e.q.cost = e.before
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return chosen, nil
}

// compare returns the effects on the statements whose costs differ.
func (x *index) compare(costs func(*query) (before, after float64)) (out []effect) {
	for _, q := range x.queries {
		if before, after := costs(q); before != after {
			out = append(out, effect{q, before, after})
		}
	}
	return out
}

// cost returns the planner cost of the load per second.
func (r *run) cost() (sum float64) {
	for _, q := range r.queries {
		sum += q.rate * q.cost
	}
	return sum
}

// net returns the cost per second that an index saves after its cost to writes, or 0 if that is too little.
func (r *run) net(ctx context.Context, x *index) float64 {
	least := minGain * r.cost()
	if saved(x.effects) < least || !slices.ContainsFunc(x.effects, effect.matters) {
		return 0
	}
	r.countWrites(ctx, x.table)
	if net := saved(x.effects) - entryCost*x.writeCost().entries; net >= least {
		return net
	}
	return 0
}

func (r *run) countWrites(ctx context.Context, t *table) {
	if t.counted {
		return
	}
	t.counted = true
	var columns []string
	for _, c := range t.Columns {
		if t.indexed(c.Name) || slices.ContainsFunc(r.candidates, func(x *index) bool { return x.table == t && x.uses(c.Name) }) {
			columns = append(columns, c.Name)
		}
	}
	for _, leaf := range t.leaves {
		writes, err := r.Writes(ctx, r.Source, leaf.Label(), columns)
		t.writes = append(t.writes, writes...)
		if err != nil {
			t.unknown = err
		}
	}
}

func (t *table) indexed(column string) bool {
	return slices.ContainsFunc(t.leaves[0].Indexes, func(e catalog.Index) bool { return slices.Contains(e.Columns, column) })
}

// writeCost holds rates per second: additional index entries, all updates, and the updates that can no longer be HOT.
type writeCost struct{ entries, updates, lostHOT float64 }

// writeCost counts the work that the index adds. An update is heap-only (HOT) if it changes no indexed column;
// otherwise it adds an entry to every index of the table.
func (x *index) writeCost() (c writeCost) {
	share := x.table.share(x.where)
	for _, w := range x.table.writes {
		if !w.Insert {
			c.updates += w.PerSecond
		}
		if w.Insert || slices.ContainsFunc(w.Changed, x.table.indexed) {
			c.entries += w.PerSecond * share
		} else if slices.ContainsFunc(w.Changed, x.uses) {
			c.lostHOT += w.PerSecond
			c.entries += w.PerSecond * (share + float64(len(x.table.leaves[0].Indexes)))
		}
	}
	return c
}

// dates finds the first day on which each advised index matters to some statement, by shrinking the tables to their
// expected sizes before the horizon.
func (r *run) dates(ctx context.Context, t *planonly.Trial) error {
	if r.Rows == nil {
		return nil
	}
	now, stats := r.Now, r.statistics(r.advised)
	last, err := r.Rows(r.Horizon)
	matters := func(x *index, day int) bool {
		then, failed := r.Rows(now.AddDate(0, 0, day))
		rows := map[string]float64{}
		for _, s := range stats.Tables {
			if n := last[s.Relation()]; n > 0 {
				rows[s.Relation()] = math.Round(s.Size.Rows * then[s.Relation()] / n)
			}
		}
		failed = errors.Join(failed, t.Install(ctx, stats.Project(planonly.Projection{At: stats.At, Rows: rows})))
		without, e := toggled(ctx, t, x, false, map[*query]float64{})
		err = errors.Join(err, failed, e)
		return err != nil || slices.ContainsFunc(x.queries, func(q *query) bool {
			return effect{q, without[q], cost(ctx, t, q)}.matters()
		})
	}

	for i, x := range r.advised {
		r.step("dates", int64(i), int64(len(r.advised)), "indexes")
		if !matters(x, 1) { // forecasts begin after now
			days := int(r.Horizon.Sub(now).Hours() / 24)
			x.from = now.AddDate(0, 0, sort.Search(days, func(day int) bool { return day > 1 && matters(x, day) }))
		}
	}
	return err
}

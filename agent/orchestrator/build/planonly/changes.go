package planonly

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/statement"
)

// Statement is a normalized query text from pg_stat_statements, with its load.
type Statement struct {
	Text    string
	QueryID int64
	Rows    float64 // per call; 0 if unknown
	Rate    float64 // calls per second
	Share   float64 // fraction of the primary's execution time
}

// Change compares a statement's plans at two times.
type Change struct {
	Statement         string
	PlanNow, PlanThen string // one node per line; equal if the plans have the same shape
	CostNow, CostThen float64
	FlipsAt           time.Time // the day on which the plan's shape changes; zero if it does not
	What              string    // such as "Index Scan on orders_pkey -> Seq Scan on orders", or how much the cost grows
	Skipped           string    // why the statement has no plan; then only Statement is set
	Utility           bool      // a utility statement, which never has a plan
	Share             float64   // as in Statement

	added float64 // cost per second; -Inf without a plan
}

const notableFactor = 1.2

// Outlook is the input of Changes.
type Outlook struct {
	From       Statistics
	Until      time.Time
	Rows       func(at time.Time) map[string]float64 // as Projection.Rows
	Statements []Statement
}

// Changes reports how and when the plans of statements change until o.Until. The result is ordered by added cost per
// second, highest first, with unplannable statements last. Statements are planned as a role that may read and write all
// rows. A plan that changes and then changes back is not detected. The server's statistics and other sessions are not
// affected.
func (s *Server) Changes(ctx context.Context, o Outlook) ([]Change, error) {
	c := newComparison(s, o)
	if err := c.run(ctx); err != nil {
		return nil, fmt.Errorf("compare plans: %w", err)
	}
	slices.SortStableFunc(c.changes, func(a, b Change) int { return cmp.Compare(b.added, a.added) })
	return c.changes, nil
}

func (c *comparison) run(ctx context.Context) error {
	if err := c.server.Prepare(ctx); err != nil {
		return err
	}
	now, err := c.plans(ctx, c.From.At, c.parseStatements())
	if err != nil {
		return err
	}
	then, err := c.plans(ctx, c.Until, slices.Sorted(maps.Keys(now)))
	if err != nil {
		return err
	}

	var flips []int
	for _, i := range slices.Sorted(maps.Keys(then)) {
		a, b := now[i], then[i]
		for _, n := range append(a.Nodes(), b.Nodes()...) {
			if n.Relation != "" {
				c.used[n.Relation] = true
			}
		}
		c.changes[i].added = c.Statements[i].Rate * (b.Cost - a.Cost)
		c.changes[i].PlanNow, c.changes[i].PlanThen = a.Text(describe), b.Text(describe)
		c.changes[i].CostNow, c.changes[i].CostThen = a.Cost, b.Cost
		if c.changes[i].What = difference(a, b); c.changes[i].What != "" {
			flips = append(flips, i)
		} else if factor := b.Cost / math.Max(a.Cost, 0.01); factor > notableFactor || factor < 1/notableFactor {
			c.changes[i].What = fmt.Sprintf("%.3g times the cost", factor)
		}
	}
	return c.bisect(ctx, c.From.At, c.Until, flips)
}

// Coverage describes how much of the load a plan comparison covered.
func Coverage(changes []Change) string {
	planned, unplanned, share := 0, 0, 0.0
	for _, c := range changes {
		if c.Skipped == "" {
			planned, share = planned+1, share+c.Share
		} else if !c.Utility {
			unplanned++
		}
	}
	return fmt.Sprintf("planned %d of %d statements, which take %.0f %% of the primary's time; %d could not be planned",
		planned, planned+unplanned, 100*share, unplanned)
}

type comparison struct {
	Outlook
	server   *Server
	changes  []Change
	used     map[string]bool // tables that occur in plans; empty until all are known
	bindings map[int]binding
}

func newComparison(s *Server, o Outlook) *comparison {
	return &comparison{server: s, Outlook: o, changes: make([]Change, len(o.Statements)), used: map[string]bool{},
		bindings: map[int]binding{}}
}

// parseStatements returns the indexes of the statements that can be planned.
func (c *comparison) parseStatements() []int {
	var all []int
	for i, s := range c.Statements {
		c.changes[i] = Change{Statement: s.Text, Share: s.Share, added: math.Inf(-1)}
		parsed, err := statement.Parse(s.Text)
		switch {
		case err != nil:
			c.changes[i].Skipped = err.Error()
		case parsed.Kind != statement.Read && parsed.Kind != statement.Write:
			c.changes[i].Skipped, c.changes[i].Utility = parsed.Command+" has no plan", true
		default:
			all = append(all, i)
		}
	}
	return all
}

func (c *comparison) bisect(ctx context.Context, from, until time.Time, statements []int) error {
	const day = 24 * time.Hour
	if len(statements) == 0 {
		return nil
	}
	if until.Sub(from) <= day {
		for _, i := range statements {
			c.changes[i].FlipsAt = until
		}
		return nil
	}

	middle := from.Add((until.Sub(from) / 2).Round(day))
	plans, err := c.plans(ctx, middle, statements)
	if err != nil {
		return err
	}

	var early, late []int
	for _, i := range statements {
		if plan, ok := plans[i]; ok && plan.Text(describe) != c.changes[i].PlanNow {
			early = append(early, i)
		} else {
			late = append(late, i)
		}
	}
	if err := c.bisect(ctx, from, middle, early); err != nil {
		return err
	}
	return c.bisect(ctx, middle, until, late)
}

// plans returns the plans of statements at a time.
func (c *comparison) plans(ctx context.Context, at time.Time, statements []int) (map[int]statement.Plan, error) {
	out := map[int]statement.Plan{}
	return out, c.planEach(ctx, at, statements, func(_ planner, i int, plan statement.Plan) error {
		out[i] = plan
		return nil
	})
}

// planEach explains statements with the statistics and now() of a time. The first call, which must be for today,
// chooses their values. A statement that fails is marked as skipped.
func (c *comparison) planEach(
	ctx context.Context, at time.Time, statements []int, visit func(planner, int, statement.Plan) error,
) error {
	all := c.From
	if at.After(c.From.At) {
		all = c.From.Project(Projection{At: at, Rows: c.Rows(at)})
	}
	needed := all
	if len(c.used) > 0 {
		needed.Tables = all.only(c.used)
	}

	return c.server.Try(ctx, c.From.Settings, func(t *Trial) error {
		if err := t.Install(ctx, needed); err != nil {
			return err
		}
		var clock time.Time
		if err := t.Tx.QueryRow(ctx, "SELECT now()").Scan(&clock); err != nil {
			return err
		}

		p := planner{t, all, all.byName(), at.Sub(clock)}
		for _, i := range statements {
			s := c.Statements[i]
			if c.bindings[i] == nil {
				c.bindings[i] = p.calibrate(ctx, s.Text, s.Rows)
			}
			plan, err := p.plan(ctx, s.Text, c.bindings[i])
			if err != nil && t.Tx.Conn().IsClosed() {
				return err
			}
			if err != nil {
				c.changes[i].Skipped, c.changes[i].added = restore.Failure{Err: err}.Reason(), math.Inf(-1)
			} else if err := visit(p, i, plan); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
}

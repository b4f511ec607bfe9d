package planonly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/statement"
)

// Statement is a normalized query text from pg_stat_statements, with its load.
type Statement struct {
	Text    string
	QueryID int64
	Rows    float64 // per call; 0 if unknown
	Blocks  float64 // buffer accesses per call; 0 if unknown
	Rate    float64 // calls per second
	Share   float64 // fraction of the primary's execution time
}

// Change compares a statement's plans at two times.
type Change struct {
	Statement         string
	PlanNow, PlanThen string // one node per line; equal if the plans have the same shape
	CostNow, CostThen float64
	FlipsAt           time.Time // the first day on which the plan's shape changes; zero if it does not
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
// rows. The server's statistics and other sessions are not affected.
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

	variants := make([][]*variant, len(c.Statements))
	err := c.planEach(ctx, c.From.At, c.parseStatements(), func(p planner, i int, plan statement.Plan) error {
		variants[i] = p.variants(ctx, c.Statements[i], variant{values: c.bindings[i], now: plan})
		for _, v := range variants[i] {
			v.index = i
			v.then = v.now
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := c.dateChanges(ctx, slices.Concat(variants...)); err != nil {
		return err
	}

	for i, s := range c.Statements {
		usable := slices.DeleteFunc(slices.Clone(variants[i]), func(v *variant) bool { return v.err != nil && !v.changed })
		if len(usable) > 0 {
			c.changes[i] = newChange(s, usable)
		} else if len(variants[i]) > 0 {
			c.skip(i, variants[i][0].err)
		}
	}
	return nil
}

// chooseVariant returns the variant that dates a statement's change: a decisive one, or the guess with which half of
// the weight has changed, whichever is earlier. If there is none, it returns the likeliest unchanged guess. changed
// is sorted by date.
func chooseVariant(all, changed []*variant) *variant {
	for i, v := range changed {
		if v.decisive || totalWeight(changed[:i+1]) >= 0.5 {
			return v
		}
	}
	for _, v := range all {
		if !v.changed && v.weight > 0 {
			return v
		}
	}
	return all[0] // the others could not be planned
}

// newChange shows one variant. What also lists the changes of variants[0], the likeliest, and of its alternatives, so
// that a harmless change does not hide a later one, and an unlikely change is visible without triggering a policy.
func newChange(s Statement, variants []*variant) Change {
	shown := slices.DeleteFunc(slices.Clone(variants), func(v *variant) bool { return !v.changed })
	slices.SortStableFunc(shown, func(a, b *variant) int { return a.flipsAt.Compare(b.flipsAt) })
	first := chooseVariant(variants, shown)
	shown = slices.DeleteFunc(shown, func(v *variant) bool { return v.label == otherGuessLabel })
	shown = append(shown, variants[0])

	var summaries []string
	seen, added := map[string]bool{}, math.Inf(-1)
	for _, v := range slices.Insert(shown, 0, first) {
		added = max(added, s.Rate*(v.then.Cost-v.now.Cost))
		if summary := v.summary(); summary != "" && !seen[summary] {
			seen[summary] = true
			if v != first && v.changed {
				summary += " from " + v.flipsAt.UTC().Format(time.DateOnly)
			}
			summaries = append(summaries, summary+v.label)
		}
	}

	return Change{
		Statement: s.Text, Share: s.Share, added: added,
		PlanNow: first.now.Text(describe), PlanThen: first.then.Text(describe),
		CostNow: first.now.Cost, CostThen: first.then.Cost,
		FlipsAt: first.flipsAt, What: strings.Join(summaries, "; "),
	}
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
	bindings map[int]binding
}

func newComparison(s *Server, o Outlook) *comparison {
	return &comparison{server: s, Outlook: o, changes: make([]Change, len(o.Statements)), bindings: map[int]binding{}}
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

func (c *comparison) skip(i int, err error) {
	// The planner calls a user's operator with the most common values, and any error within it can quote one.
	failure, ok := errors.AsType[*pgconn.PgError](err)
	isInUserFunction := ok && strings.Count(failure.Where, "function ") > 1 // the outermost one runs EXPLAIN
	if isInUserFunction && failure.Code != sqlerr.InsufficientPrivilege {
		c.changes[i].Skipped = "a function failed with SQLSTATE " + failure.Code
		return
	}
	c.changes[i].Skipped = restore.Failure{Err: err}.Reason()
}

// planEach explains statements with the statistics and now() of a time. The first call, which must be for today,
// chooses their values. A statement that fails is marked as skipped.
func (c *comparison) planEach(
	ctx context.Context, at time.Time, statements []int, visit func(planner, int, statement.Plan) error,
) error {
	return c.withPlanner(ctx, at, nil, func(p planner) error {
		for _, i := range statements {
			s := c.Statements[i]
			if c.bindings[i] == nil {
				c.bindings[i] = p.calibrate(ctx, s.Text, s.Rows)
			}
			plan, err := p.plan(ctx, s.Text, c.bindings[i])
			if err != nil && p.Tx.Conn().IsClosed() {
				return err
			}
			if err != nil {
				c.skip(i, err)
			} else if err := visit(p, i, plan); err != nil {
				return err
			}
		}
		return nil
	})
}

// withPlanner calls do while the named tables, or all if tables is nil, have the statistics of a time.
func (c *comparison) withPlanner(ctx context.Context, at time.Time, tables map[string]bool, do func(planner) error) error {
	all := c.From
	if at.After(c.From.At) {
		all = c.From.Project(Projection{At: at, Rows: c.Rows(at)})
	}
	needed := all
	if tables != nil {
		needed.Tables = all.only(tables)
	}

	return c.server.Try(ctx, c.From.Settings, func(t *Trial) error {
		if err := t.Install(ctx, needed); err != nil {
			return err
		}
		var clock time.Time
		if err := t.Tx.QueryRow(ctx, "SELECT now()").Scan(&clock); err != nil {
			return err
		}

		if err := do(planner{t, all, all.byName(), at.Sub(clock)}); err != nil {
			return err
		}
		return ctx.Err()
	})
}

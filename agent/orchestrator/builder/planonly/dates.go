package planonly

import (
	"context"
	"slices"
	"time"

	"foreshadow/sql/statement"
)

// minStepDays is the distance between the first checkpoints. Later ones are each half as far again from today.
const minStepDays = 16

// date returns the time that is a number of days ahead, or the horizon if that is earlier.
func (c *comparison) date(days int) time.Time {
	if at := c.From.At.AddDate(0, 0, days); at.Before(c.Until) {
		return at
	}
	return c.Until
}

// dateChanges finds the first change of each variant. A plan can change several times, so the result depends on which
// days are planned. Those days therefore do not depend on the horizon, which only ends the search.
// A plan that appears and disappears between two of them is missed.
func (c *comparison) dateChanges(ctx context.Context, variants []*variant) error {
	for from := 0; len(variants) > 0 && c.date(from).Before(c.Until); {
		until := from + max(minStepDays, from/2)
		var changed []*variant
		err := c.planVariants(ctx, c.date(until), nil, variants, func(v *variant, plan statement.Plan) {
			if v.record(plan) {
				changed = append(changed, v)
			}
		})
		if err != nil {
			return err
		}
		if err := c.bisect(ctx, from, until, changed); err != nil {
			return err
		}
		from = until
	}
	return nil
}

// bisect dates variants that have today's plan on the day from, and another on the day until.
func (c *comparison) bisect(ctx context.Context, from, until int, variants []*variant) error {
	for _, v := range variants {
		v.flipsAt = c.date(until) // remains if the variant cannot be planned on an earlier day
	}
	if len(variants) == 0 || until-from == 1 {
		return nil
	}

	middle := (from + until) / 2
	var early, late []*variant
	err := c.planVariants(ctx, c.date(middle), scannedTables(variants), variants, func(v *variant, plan statement.Plan) {
		if difference(v.now, plan) != "" {
			early = append(early, v)
		} else {
			late = append(late, v)
		}
	})
	if err != nil {
		return err
	}
	if err := c.bisect(ctx, from, middle, early); err != nil {
		return err
	}
	return c.bisect(ctx, middle, until, late)
}

// planVariants explains variants at a time. A variant that fails is not planned again.
func (c *comparison) planVariants(
	ctx context.Context, at time.Time, tables map[string]bool, variants []*variant, visit func(*variant, statement.Plan),
) error {
	return c.withPlanner(ctx, at, tables, func(p planner) error {
		for _, v := range variants {
			if v.err != nil {
				continue
			}

			plan, err := p.plan(ctx, c.Statements[v.index].Text, v.values)
			switch {
			case err == nil:
				visit(v, plan)
			case p.Tx.Conn().IsClosed():
				return err
			default:
				v.err = err
			}
		}
		return nil
	})
}

func scannedTables(variants []*variant) map[string]bool {
	names := map[string]bool{}
	for _, v := range variants {
		for _, n := range slices.Concat(v.now.Nodes(), v.then.Nodes()) {
			names[n.Relation] = true
		}
	}
	return names
}

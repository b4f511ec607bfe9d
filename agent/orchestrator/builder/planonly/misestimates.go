package planonly

import (
	"context"
	"math"
	"slices"

	"foreshadow/sql/statement"
)

// A plan that rests on a wrong row estimate looks cheap to the planner. This file provokes such plans, and corrects
// their cost for the true number of rows.

// correctedCost estimates the cost of a plan if a condition on a column matches factor times the expected rows. It also
// reports whether the plan has such a condition.
func correctedCost(n statement.Plan, t *Table, column string, factor float64) (cost float64, affected bool) {
	if n.Schema == t.Schema && n.Relation == t.Name && n.Type != "ModifyTable" {
		if slices.Contains(conditionColumns(statement.Plan{IndexCond: n.IndexCond, RecheckCond: n.RecheckCond}), column) {
			return min(n.Cost*factor, n.Cost+4*float64(t.Size.Pages)), true // at worst, each page is read at random
		}
		return n.Cost, slices.Contains(conditionColumns(n), column)
	}

	cost = n.Cost
	for i, child := range n.Plans {
		corrected, found := correctedCost(child, t, column, factor)
		if !found {
			continue
		}
		affected = true
		switch {
		case n.Type == "Limit" && child.Type != "Sort": // it stops when it has enough rows
			cost = corrected * min(1, n.Cost/max(child.Cost, 0.01)/factor)
		case n.Type == "Nested Loop" && child.Relationship == "Outer" && factor > 1:
			loops := n.Cost - child.Cost
			if !slices.ContainsFunc(n.Plans[i+1].Nodes(), func(p statement.Plan) bool { return p.Type == "Seq Scan" }) {
				loops /= 10 // repeated index lookups find most pages in the cache
			}
			cost += corrected - child.Cost + (factor-1)*loops
		default:
			cost += corrected - child.Cost
		}
	}
	return cost, affected
}

func conditionColumns(n statement.Plan) (columns []string) {
	terms, _ := n.Terms()
	for _, term := range terms {
		columns = append(columns, term.Column)
	}
	return columns
}

// judgeMisestimate returns a cliff if the plan for a wrong estimate is far worse than that for the right one.
func judgeMisestimate(
	kind statement.CliffKind, right, wrong statement.Plan, t *Table, c *Column, factor float64,
) *statement.Cliff {
	cost, _ := correctedCost(wrong, t, c.Name, factor)
	least := float64(cliffCost)
	if kind == statement.UnstablePlan { // it slows down every call at once
		least /= 10
	}
	if cost < max(least, cliffFactor*right.Cost) || difference(right, wrong) == "" {
		return nil
	}
	return &statement.Cliff{Kind: kind, Schema: t.Schema, Table: t.Name, Column: c.Name, Factor: cost / max(right.Cost, 1)}
}

// findGenericPlan compares the plans for the most common value and for a rare one with the plan for an unknown value.
// PostgreSQL adopts the latter only if it looks cheaper than the earlier custom plans, including their planning.
func (p planner) findGenericPlan(ctx context.Context, text string, values binding) *statement.Cliff {
	s, _ := statement.Parse(text) // it has been planned
	for _, param := range s.Parameters {
		t, c := p.columnOf(s, param)
		if param.Place != statement.Equal || param.Negated || values[param.Number] == nil || len(c.CommonFreqs) == 0 {
			continue
		}
		distinct := max(c.count(t.Size.Rows), 1)
		rare, frequency := commonValue(len(c.Common)), c.CommonFreqs[len(c.CommonFreqs)-1]
		if len(c.Histogram) > 0 {
			rare, frequency = ordinaryValue(0), c.shareBelow(0)/max(distinct-float64(len(c.Common)), 1)
		}

		var plans []statement.Plan
		for _, value := range []choice{commonValue(0), rare, nil} {
			if plan, err := p.plan(ctx, text, values.with(param.Number, value)); err == nil {
				plans = append(plans, plan)
			}
		}
		planning := 2.5 * float64(len(s.Relations)+1) // as in plancache.c, at the default cpu_operator_cost
		if len(plans) < 3 || plans[2].Cost > max(plans[0].Cost, plans[1].Cost)+planning {
			continue
		}
		for i, share := range []float64{c.CommonFreqs[0], frequency} {
			factor := max(share, 1e-12) * distinct / (1 - c.NullFraction)
			if cliff := judgeMisestimate(statement.GenericPlan, plans[i], plans[2], t, c, factor); cliff != nil {
				return cliff
			}
		}
	}
	return nil
}

// rareShare is the share of rows that one sample in 200 misses entirely.
const rareShare = 5.3 / sampleRows

// shareBelow returns the share of the rows whose value, or NULL, has at most a frequency or is not listed as common.
func (c *Column) shareBelow(frequency float64) float64 {
	share := 1.0
	for _, f := range append([]float64{c.NullFraction}, c.CommonFreqs...) {
		if f > frequency {
			share -= f
		}
	}
	return max(share, 0)
}

// withoutRareValues returns the statistics of a sample that has missed the rare values.
func (c Column) withoutRareValues() Column {
	rest := 1 - c.shareBelow(rareShare)
	if c.NullFraction <= rareShare {
		c.NullFraction = 0
	}
	c.NullFraction /= rest
	c.CommonFreqs = slices.DeleteFunc(slices.Clone(c.CommonFreqs), func(f float64) bool { return f <= rareShare })
	for i := range c.CommonFreqs {
		c.CommonFreqs[i] /= rest
	}
	c.Common, c.Histogram, c.Distinct = c.Common[:len(c.CommonFreqs)], nil, float64(len(c.CommonFreqs))
	if len(c.Common) == 0 {
		c.Correlation = nil
	}
	return c
}

// findUnstablePlan plans a statement as if ANALYZE had missed the rare values of a column in its conditions. If the
// last ANALYZE found only NULLs, it assumes that this has just happened.
func (p planner) findUnstablePlan(
	ctx context.Context, text string, values binding, plan statement.Plan,
) (*statement.Cliff, error) {
	for _, n := range plan.Nodes() {
		t := p.tables.scannedBy(n)
		if t == nil || t.Size.Rows <= sampleRows {
			continue
		}
		for i, c := range t.Columns {
			share, other := c.shareBelow(rareShare), c.withoutRareValues()
			if c.NullFraction == 1 {
				share = 1.0 / sampleRows
				other.NullFraction, other.Distinct = 1-share, -share
			}
			if share < 0.1/sampleRows || share > rareShare || !slices.Contains(conditionColumns(n), c.Name) {
				continue
			}

			resampled := *t
			resampled.Columns = slices.Replace(slices.Clone(t.Columns), i, i+1, other)
			wrong, err := p.planWithTable(ctx, text, values, resampled)
			if err != nil {
				return nil, err
			}
			right, chance := plan, math.Exp(-share*sampleRows)
			if c.NullFraction == 1 {
				right, wrong, chance = wrong, right, 0
			}
			if cliff := judgeMisestimate(statement.UnstablePlan, right, wrong, t, &c, share*t.Size.Rows); cliff != nil {
				cliff.Chance = chance
				return cliff, nil
			}
		}
	}
	return nil, nil
}

// planWithTable plans a statement with other statistics for one table, and the same values.
func (p planner) planWithTable(ctx context.Context, text string, values binding, t Table) (plan statement.Plan, err error) {
	if _, err := p.Tx.Exec(ctx, "SAVEPOINT sample"); err != nil {
		return plan, err
	}
	if err := p.Install(ctx, Statistics{Tables: []Table{t}}); err != nil {
		return plan, err
	}
	if plan, err = p.plan(ctx, text, values); err != nil {
		return plan, err
	}
	_, err = p.Tx.Exec(ctx, "ROLLBACK TO sample; RELEASE sample")
	return plan, err
}

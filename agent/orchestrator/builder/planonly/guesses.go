package planonly

import (
	"cmp"
	"context"
	"math"
	"slices"

	"foreshadow/sql/statement"
)

// The primary records a statement's rows and buffer accesses, but not its parameter values, and many values can explain
// the same counts. This file finds several such sets of values, so that no single guess decides whether a plan changes.

const (
	maxGuesses = 8
	// stepError is the usual error that a condition, join or grouping adds to the logarithm of a row estimate.
	stepError = 0.3
	// blocksError is the usual error of the logarithm of estimateBlocks.
	blocksError = 0.4
	// minOdds is how likely a set of values must be to count, relative to the likeliest set.
	minOdds = 0.1
)

// evidence is what the primary reveals about a statement's values.
type evidence struct {
	rows, blocks float64 // per call; 0 if the count says nothing about the values
	rowsError    float64 // the usual error of the logarithm of the planner's estimate
	grouped      bool
	tables       tablesByName
}

func (p planner) newEvidence(s statement.Statement, of Statement, plan statement.Plan) evidence {
	e := evidence{tables: p.tables}
	if !s.Aggregate {
		e.rows = of.Rows
	}
	if s.Kind == statement.Read { // a plan does not show the work of writing
		e.blocks = of.Blocks
	}

	steps := 0
	for _, param := range s.Parameters {
		if param.Place == statement.Equal || param.Place == statement.Range {
			steps++
		}
	}
	for _, n := range plan.Nodes() {
		switch {
		case n.Join == "Anti": // statistics do not show which rows lack a partner
			e.rows = 0
		case n.Join != "":
			steps++
		case n.Type == "Aggregate":
			e.grouped = true
			steps++
		}
	}
	e.rowsError = stepError * float64(max(steps, 1))
	return e
}

// fit returns 1 if a plan expects the observed counts, and approaches 0 as they differ.
func (e evidence) fit(plan statement.Plan) float64 {
	misfit := 0.0
	// The planner overestimates the groups of an expression, such as the days of a timestamp, by any factor.
	mayHaveFewerGroups := e.grouped && plan.PlanRows > e.rows
	if e.rows > 0 && !mayHaveFewerGroups {
		misfit += rowDistance(plan, e.rows) / e.rowsError
	}
	if e.blocks > 0 {
		misfit += math.Abs(math.Log((e.tables.estimateBlocks(plan)+1)/(e.blocks+1))) / blocksError
	}

	const maxMisfit = 300 // keeps the result above zero
	return math.Exp(-min(misfit, maxMisfit))
}

// guessValues returns the likeliest variants, the best first. It is a beam search that starts with valid values and
// varies each parameter in turn. The weights of the result add up to 1.
func (p planner) guessValues(ctx context.Context, of Statement, start variant, seen evidence) []*variant {
	s, _ := statement.Parse(of.Text) // it has been planned
	start.weight = seen.fit(start.now)
	best := []*variant{&start}

	for _, param := range s.Parameters[:min(len(s.Parameters), maxParameters)] {
		choices := p.distinctChoices(s, param, of.Rows)
		if start.values[param.Number] == nil || len(choices) < 2 || param.Element > 0 {
			continue
		}

		var next []*variant
		for _, v := range best {
			prior := v.weight / seen.fit(v.now)
			for rank, choose := range choices {
				values := v.values.with(param.Number, choose)
				if plan, err := p.plan(ctx, of.Text, values); err == nil {
					weight := prior / float64(1+rank) * seen.fit(plan)
					next = append(next, &variant{values: values, now: plan, weight: weight})
				}
			}
		}
		if len(next) > 0 {
			slices.SortStableFunc(next, func(a, b *variant) int { return cmp.Compare(b.weight, a.weight) })
			best = next[:min(len(next), maxGuesses)]
		}
	}

	least := minOdds * best[0].weight
	best = slices.DeleteFunc(best, func(v *variant) bool { return v.weight < least })
	total := totalWeight(best)
	for _, v := range best {
		v.weight /= total
	}
	return best
}

// distinctChoices returns one choice for each value that a parameter can have today, the most likely first.
func (p planner) distinctChoices(s statement.Statement, param statement.Parameter, rows float64) (all []choice) {
	_, column := p.columnOf(s, param)
	known := map[string]bool{}
	for _, choose := range p.choices(s, param, rows) {
		if value, ok := choose(column, p.At); ok && !known[value] {
			known[value] = true
			all = append(all, choose)
		}
	}
	return all
}

func totalWeight(variants []*variant) (total float64) {
	for _, v := range variants {
		total += v.weight
	}
	return total
}

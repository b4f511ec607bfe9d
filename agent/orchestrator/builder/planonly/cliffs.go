package planonly

import (
	"context"
	"math"
	"slices"
	"time"

	"foreshadow/sql/statement"
)

const (
	cliffSteps  = 8    // future dates that are planned; they are closer together at first
	cliffFactor = 10   // how much costlier a plan must be to count as far worse
	cliffCost   = 1000 // a cheaper call takes only milliseconds
	busyShare   = 0.05 // of the primary's time
	busyRate    = 1.0 / 60
)

// datedPlan is a statement's plan at one time.
type datedPlan struct {
	statement.Plan
	at     time.Time
	tables tablesByName
}

// Cliffs finds the statements that are called at least once a minute and can become much slower by o.Until. Like
// Changes, it does not affect the server.
func (s *Server) Cliffs(ctx context.Context, o Outlook) (found []statement.Cliff, err error) {
	if err := s.Prepare(ctx); err != nil {
		return nil, err
	}
	c := newComparison(s, o)
	busy := slices.DeleteFunc(c.parseStatements(), func(i int) bool { return o.Statements[i].Rate < busyRate })
	add := func(i int, cliff *statement.Cliff) {
		of := o.Statements[i]
		if cliff == nil || slices.ContainsFunc(found, func(earlier statement.Cliff) bool {
			return earlier.QueryID == of.QueryID && earlier.Kind == cliff.Kind
		}) {
			return
		}
		cliff.QueryID, cliff.TimeShare = of.QueryID, of.Share
		found = append(found, *cliff)
	}

	histories := map[int][]datedPlan{}
	for step := 0.0; step <= cliffSteps && len(busy) > 0; step++ {
		at := o.From.At.Add(time.Duration(float64(o.Until.Sub(o.From.At)) * step * step / (cliffSteps * cliffSteps)))
		err := c.planEach(ctx, at, busy, func(p planner, i int, plan statement.Plan) error {
			text, values, past := o.Statements[i].Text, c.bindings[i], histories[i]
			histories[i] = append(past, datedPlan{plan, at, p.tables})
			unstable, err := p.findUnstablePlan(ctx, text, values, plan)
			for _, cliff := range []*statement.Cliff{unstable, p.findGenericPlan(ctx, text, values), findFlip(histories[i])} {
				if cliff != nil && len(past) > 0 {
					cliff.After, cliff.By = past[len(past)-1].at, at
				}
				add(i, cliff)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}

	for _, i := range busy {
		if len(histories[i]) > 1 && o.Statements[i].Share >= busyShare && c.hasBoundRanges(i) {
			add(i, findGrowth(histories[i]))
		}
	}
	return found, nil
}

// hasBoundRanges reports whether all ranges and patterns have values. For the others, the planner assumes a fixed share
// of the table, which always grows with it.
func (c *comparison) hasBoundRanges(i int) bool {
	s, _ := statement.Parse(c.Statements[i].Text) // it has been planned
	return !slices.ContainsFunc(s.Parameters, func(p statement.Parameter) bool {
		return c.bindings[i][p.Number] == nil && (p.Place == statement.Range || p.Place == statement.Pattern)
	})
}

func (all tablesByName) scannedBy(n statement.Plan) *Table {
	return all[[2]string{n.Schema, n.Relation}]
}

// newCliff attributes a cliff to the table with the costliest scan. It returns nil if the plan is cheap or reads none.
func (p datedPlan) newCliff(kind statement.CliffKind, before datedPlan) (cliff *statement.Cliff) {
	highest := 0.0
	for _, n := range p.Nodes() {
		if p.Cost >= cliffCost && p.tables.scannedBy(n) != nil && n.Cost > highest {
			highest = n.Cost
			cliff = &statement.Cliff{Kind: kind, Schema: n.Schema, Table: n.Relation, Factor: p.Cost / max(before.Cost, 1)}
		}
	}
	return cliff
}

// findGrowth dates the doubling of a statement's cost, if it still rises at the horizon.
func findGrowth(history []datedPlan) *statement.Cliff {
	first, last := history[0], history[len(history)-1]
	doubled := 2 * max(first.Cost, 1)
	cliff := last.newCliff(statement.GrowingWork, first)
	if cliff == nil || last.Cost < doubled || last.Cost < notableFactor*history[len(history)/2].Cost {
		return nil
	}

	i := slices.IndexFunc(history, func(p datedPlan) bool { return p.Cost >= doubled })
	cliff.After, cliff.By = history[i-1].at, history[i].at
	return cliff
}

// findFlip judges the last step of a history. Most new plans are the planner's proper response to growth. One counts
// only if its cost jumps, or if it gives up an index to read the whole of a large table.
func findFlip(history []datedPlan) *statement.Cliff {
	if len(history) < 2 {
		return nil
	}
	before, after := history[len(history)-2], history[len(history)-1]
	if difference(before.Plan, after.Plan) == "" {
		return nil
	}

	growth, losesIndex := 1.0, false
	for _, n := range after.Nodes() {
		if table := after.tables.scannedBy(n); table != nil {
			growth = math.Max(growth, table.Size.Rows/max(before.tables.scannedBy(n).Size.Rows, 1))
		}
		if n.Type == "Seq Scan" && n.Cost >= cliffFactor*cliffCost {
			losesIndex = losesIndex || slices.ContainsFunc(before.Nodes(), func(old statement.Plan) bool {
				return old.Alias == n.Alias && old.IndexCond+old.RecheckCond != ""
			})
		}
	}
	if after.Cost >= cliffFactor*growth*before.Cost || losesIndex && after.Cost > before.Cost {
		return after.newCliff(statement.PlanFlip, history[0])
	}
	return nil
}

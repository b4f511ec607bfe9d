package planonly

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/quote"
	"foreshadow/sql/statement"
)

func parsePlan(answer []byte) (statement.Plan, error) {
	plans, err := statement.ParsePlans(answer)
	if err != nil {
		return statement.Plan{}, err
	}
	if len(plans) != 1 {
		return statement.Plan{}, fmt.Errorf("read a plan: EXPLAIN returned %d plans instead of one", len(plans))
	}
	return plans[0], nil
}

// describe returns a node's line in the style of EXPLAIN.
func describe(n statement.Plan) string {
	out := n.Type
	switch {
	case n.Type == "Aggregate" && n.Strategy == "Hashed":
		out = "HashAggregate"
	case n.Type == "Aggregate" && n.Strategy == "Sorted":
		out = "GroupAggregate"
	case strings.HasSuffix(n.Type, "Join") && n.Join != "Inner":
		out = strings.TrimSuffix(n.Type, "Join") + n.Join + " Join"
	case n.Type == "Nested Loop" && n.Join != "Inner":
		out += " " + n.Join + " Join"
	}

	if n.Partial == "Partial" || n.Partial == "Finalize" {
		out = n.Partial + " " + out
	}
	if n.Parallel {
		out = "Parallel " + out
	}
	if n.Index != "" {
		out += " on " + n.Index
	} else if n.Relation != "" {
		out += " on " + n.Relation
	}
	return out
}

// scans collects the scan of each table, by alias, in into, and all other nodes in steps.
func scans(n statement.Plan, into map[string]string, steps *[]string) {
	switch {
	case n.Alias == "":
		*steps = append(*steps, describe(n))
	case n.Type == "Bitmap Heap Scan" && len(n.Plans) > 0:
		indexes := slices.DeleteFunc(n.Plans[len(n.Plans)-1].Nodes(), func(p statement.Plan) bool { return p.Index == "" })
		into[n.Alias] = "Bitmap Scan on " + quote.Join(indexes, " and ", func(p statement.Plan) string { return p.Index })
		return
	default:
		into[n.Alias] = describe(n)
	}
	for _, child := range n.Plans {
		scans(child, into, steps)
	}
}

// difference summarizes a plan change: the changed scans, or else the replaced nodes.
func difference(now, then statement.Plan) string {
	if now.Text(describe) == then.Text(describe) {
		return ""
	}
	before, after := map[string]string{}, map[string]string{}
	var stepsBefore, stepsAfter []string
	scans(now, before, &stepsBefore)
	scans(then, after, &stepsAfter)
	var out []string
	for alias, scan := range before {
		if other, ok := after[alias]; ok && other != scan {
			out = append(out, scan+" -> "+other)
		}
	}

	if len(out) > 0 {
		slices.Sort(out)
		return strings.Join(out, ", ")
	}

	gone, come := without(stepsBefore, stepsAfter), without(stepsAfter, stepsBefore)
	switch {
	case len(gone) > 0 && len(come) > 0:
		return strings.Join(gone, ", ") + " -> " + strings.Join(come, ", ")
	case len(come) > 0:
		return "with " + strings.Join(come, ", ")
	case len(gone) > 0:
		return "without " + strings.Join(gone, ", ")
	}
	return "another order of steps"
}

// without returns the multiset difference of all and others.
func without(all, others []string) []string {
	left := slices.Clone(all)
	for _, s := range others {
		if i := slices.Index(left, s); i >= 0 {
			left = slices.Delete(left, i, i+1)
		}
	}
	return left
}

package planonly

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// node holds the fields of a plan node that determine the plan's shape.
type node struct {
	Type     string  `json:"Node Type"`
	Parallel bool    `json:"Parallel Aware"`
	Relation string  `json:"Relation Name"`
	Alias    string  `json:"Alias"`
	Index    string  `json:"Index Name"`
	Join     string  `json:"Join Type"`
	Strategy string  `json:"Strategy"`
	Partial  string  `json:"Partial Mode"`
	Cost     float64 `json:"Total Cost"`
	Plans    []node  `json:"Plans"`
}

func parsePlan(answer []byte) (node, error) {
	var plans []struct{ Plan node }
	if err := json.Unmarshal(answer, &plans); err != nil || len(plans) != 1 {
		return node{}, fmt.Errorf("read a plan: %w", err)
	}
	return plans[0].Plan, nil
}

// String describes the node in the style of EXPLAIN.
func (n *node) String() string {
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

// text returns the plan with one node per line. Plans of the same shape have the same text.
func (n *node) text() string {
	var b strings.Builder
	n.write(&b, 0)
	return strings.TrimSuffix(b.String(), "\n")
}

func (n *node) write(b *strings.Builder, depth int) {
	fmt.Fprintf(b, "%s%s\n", strings.Repeat("  ", depth), n)
	for i := range n.Plans {
		n.Plans[i].write(b, depth+1)
	}
}

// scans collects the scan of each table, by alias, in into, and all other nodes in steps.
func (n *node) scans(into map[string]string, steps *[]string) {
	if n.Alias != "" {
		into[n.Alias] = n.String()
		for _, c := range n.Plans {
			if n.Type == "Bitmap Heap Scan" {
				into[n.Alias] = "Bitmap Scan on " + strings.Join(c.indexes(), " and ")
			} else {
				c.scans(into, steps)
			}
		}
		return
	}
	*steps = append(*steps, n.String())
	for i := range n.Plans {
		n.Plans[i].scans(into, steps)
	}
}

func (n *node) indexes() []string {
	if n.Index != "" {
		return []string{n.Index}
	}
	var all []string
	for i := range n.Plans {
		all = append(all, n.Plans[i].indexes()...)
	}
	return all
}

func (n *node) relations(to map[string]bool) {
	if n.Relation != "" {
		to[n.Relation] = true
	}
	for i := range n.Plans {
		n.Plans[i].relations(to)
	}
}

// difference summarizes a plan change: the changed scans, or else the replaced nodes.
func difference(now, then *node) string {
	if now.text() == then.text() {
		return ""
	}
	before, after := map[string]string{}, map[string]string{}
	var stepsBefore, stepsAfter []string
	now.scans(before, &stepsBefore)
	then.scans(after, &stepsAfter)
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
	others = slices.Clone(others)
	var left []string
	for _, s := range all {
		if i := slices.Index(others, s); i >= 0 {
			others = slices.Delete(others, i, i+1)
		} else {
			left = append(left, s)
		}
	}
	return left
}

package statement

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Plan is a node in the output of EXPLAIN (FORMAT JSON). The cost and the work include those of the children.
type Plan struct {
	Type         string  `json:"Node Type"`
	Operation    string  `json:"Operation"` // of ModifyTable
	Relationship string  `json:"Parent Relationship"`
	Subplan      string  `json:"Subplan Name"`
	Parallel     bool    `json:"Parallel Aware"`
	Relation     string  `json:"Relation Name"`
	Alias        string  `json:"Alias"`
	Index        string  `json:"Index Name"`
	Join         string  `json:"Join Type"`
	Strategy     string  `json:"Strategy"`
	Partial      string  `json:"Partial Mode"`
	Cost         float64 `json:"Total Cost"`
	PlanRows     float64 `json:"Plan Rows"`
	Rows         float64 `json:"Actual Rows"`
	Hit          float64 `json:"Shared Hit Blocks"`
	Read         float64 `json:"Shared Read Blocks"`
	Plans        []Plan  `json:"Plans"`
	Schema       string  `json:"Schema"` // only with VERBOSE

	// The conditions contain values, and must not be shown.
	Filter      string   `json:"Filter"`
	IndexCond   string   `json:"Index Cond"`
	RecheckCond string   `json:"Recheck Cond"`
	JoinFilter  string   `json:"Join Filter"`
	HashCond    string   `json:"Hash Cond"`
	MergeCond   string   `json:"Merge Cond"`
	SortKey     []string `json:"Sort Key"`
	Output      []string `json:"Output"` // only with VERBOSE
}

// ParsePlans parses the output of EXPLAIN. Rules can rewrite a statement to any number of plans.
func ParsePlans(output []byte) ([]Plan, error) {
	var items []struct{ Plan Plan }
	if err := json.Unmarshal(output, &items); err != nil {
		return nil, fmt.Errorf("read a plan: %w", err)
	}
	plans := make([]Plan, len(items))
	for i, item := range items {
		plans[i] = item.Plan
	}
	return plans, nil
}

// Nodes returns the node and all nodes below it.
func (p Plan) Nodes() []Plan {
	all := []Plan{p}
	for _, child := range p.Plans {
		all = append(all, child.Nodes()...)
	}
	return all
}

// Text returns the plan with one indented line per node.
func (p Plan) Text(line func(Plan) string) string {
	text := line(p)
	for _, child := range p.Plans {
		text += strings.ReplaceAll("\n"+child.Text(line), "\n", "\n  ")
	}
	return text
}

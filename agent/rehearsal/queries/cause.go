package queries

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/rehearsal/advise"
	"foreshadow/sql/statement"
)

// A condition that keeps more than one in this many rows is no cause of a scan.
const selectiveRatio = 10

// describeCause continues a sentence about an excessive call.
func (r *run) describeCause(terms statement.TermReader, c *Cost) string {
	t := c.LargeTables()[0]
	scans := r.proposer.ConditionsOn(c.Plan, t.OID, terms)
	if keys := c.unindexedKeysOf(t); len(scans) == 0 && len(keys) > 0 {
		return fmt.Sprintf("scans %s for each changed row, because foreign key %s has no index", t.Name, keys[0].Name)
	}
	if len(scans) == 0 {
		return "reads much of " + t.Name + " in a trigger, function, foreign key check or materialized view"
	}

	scan := scans[max(0, slices.IndexFunc(scans, func(s advise.Conditions) bool { return s.Scan.Type == "Seq Scan" }))]
	filtered, _ := terms.Terms(statement.Plan{Filter: scan.Scan.Filter})
	isWhole := scan.Scan.IndexCond+scan.Scan.RecheckCond == ""
	isSelective := scan.Scan.Rows <= float64(t.Rows/selectiveRatio)
	isAggregated := c.HasNode(func(n statement.Plan) bool { return n.Type == "Aggregate" })
	isMostlySkipped := func(n statement.Plan) bool {
		return n.Relationship == "Outer" && n.Rows > float64(c.Limit.ExcessRows*max(c.Rows, 1))
	}
	switch {
	case isWhole && isSelective && len(scan.Filters) > 0:
		return fmt.Sprintf("scans %s, because no index serves its condition on %s", t.Name, listKeys(scan.Filters))
	case isWhole && isSelective && scan.Scan.Filter != "":
		return fmt.Sprintf("scans %s, because no index serves its condition", t.Name)
	case c.Plan.Type == "Limit" && slices.ContainsFunc(c.Plan.Plans, isMostlySkipped):
		return "reads all rows of " + t.Name + " that its OFFSET skips"
	case isWhole && c.HasNode(func(n statement.Plan) bool { return strings.Contains(n.JoinFilter, ") OR (") }):
		return "scans " + t.Name + ", because an OR combines conditions on several tables"
	case isWhole && len(scan.Joins) > 0:
		return fmt.Sprintf("scans %s to join it on %s", t.Name, listKeys(scan.Joins))
	case c.HasNode(func(n statement.Plan) bool { return n.Type == "WindowAgg" }):
		return "reads all matching rows of " + t.Name + " for a window function"
	case c.Plan.Type == "Unique":
		return "reads all matching rows of " + t.Name + " to find the distinct ones"
	case len(scan.SortKeys) > 0 && c.Plan.Type == "Limit" && !isAggregated:
		return fmt.Sprintf("reads all matching rows of %s to sort them by %s", t.Name, listKeys(scan.SortKeys))
	case isWhole && scan.Scan.Filter == "":
		return "reads all of " + t.Name
	case !isWhole && len(filtered) > 0:
		return fmt.Sprintf("filters many rows of %s, because its index lacks %s", t.Name, listKeys(filtered))
	case c.HasNode(func(n statement.Plan) bool { return n.Relationship == "SubPlan" }):
		return "reads many rows of " + t.Name + ", and has a subquery that the planner cannot turn into a join"
	case isAggregated:
		return "reads all matching rows of " + t.Name + " to count or aggregate them"
	}
	return "reads many more rows of " + t.Name + " than it returns"
}

func listKeys(terms []statement.Term) string {
	var keys []string
	for _, term := range terms {
		if !slices.Contains(keys, term.Key) {
			keys = append(keys, term.Key)
		}
	}
	return strings.Join(keys, ", ")
}

package judge

import (
	"slices"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/activity"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/quote"
)

// Gap is a period between two transactions of a migration in which a relation or a column does not exist.
type Gap struct {
	Relation, Column string // as in workload.Use
}

const actionGap = "Remove and restore it in one transaction."

// checkGaps fails a migration that removes for a moment what a frequent statement uses, whether or not a call was due.
// A statement without a forecast rate is unlikely to meet the gap.
func checkGaps(j *judgment) (found findings) {
	var remark string
	var harms []harm
	for _, gap := range j.Gaps {
		name := gap.Relation
		if gap.Column != "" {
			name += "." + quote.IdentIfNeeded(gap.Column)
		}
		isMissing := func(u workload.Use) bool {
			return u.Relation == gap.Relation && u.Column == gap.Column && u.Binding != workload.ByView
		}

		for i, c := range j.Compared {
			if !slices.ContainsFunc(c.Uses, isMissing) {
				continue
			}

			cause := name + " does not exist between two transactions of the migration"
			if j.Projection.TotalRate(i) > 0 {
				found.add(objection(rehearsal.Fail, "the application fails while the migration runs", cause,
					actionGap))
				return found
			}
			remark = cause
		}
		if i := slices.IndexFunc(j.Schema.Before, func(o catalog.Object) bool { return o.Name == name }); i >= 0 {
			harms = append(harms, harm{what: "removes " + name + " between two of its transactions", id: "removes " + name + " for a moment",
				step: j.stepNaming(j.Schema.Before[i]), tables: j.tablesBehind(j.Schema.Before[i]), use: activity.Any,
				question: "Does the application use " + name + " during a deployment?", advice: actionGap})
		}
	}

	if remark != "" {
		found.remark("%s, so a rare statement could fail meanwhile", remark)
	}
	return append(found, j.weigh(rehearsal.Unknown, "the application may fail while the migration runs", uniqueHarms(harms))...)
}

package migrations

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/sqlerr"
)

// reading is one way in which a deployment might run the selected migrations. There are several if the tool's version
// is not known, or if the files do not show what the tool does.
type reading struct {
	release      release
	takesOther   bool     // inDoubt chooses its second answer
	doubts       []string // the answers that inDoubt has chosen
	isOneOfMany  bool     // other releases of the tool are possible
	sharesCommit bool     // all migrations run in one transaction
}

// inDoubt reports whether the current reading takes the second of two answers. The migrations are read with each.
func (r *reader) inDoubt(first, second string) bool {
	answer := first
	if r.reading.takesOther {
		answer = second
	}
	if !slices.Contains(r.reading.doubts, answer) {
		r.reading.doubts = append(r.reading.doubts, answer)
	}
	return r.reading.takesOther
}

// describeReading returns what the current reading takes for granted, as a clause.
func (r *reader) describeReading() string {
	clauses := r.reading.doubts
	if r.reading.isOneOfMany {
		clauses = append(slices.Clip(clauses), fmt.Sprintf("the project uses %s (no package.json or lock file settles that; "+
			"--tool %s@VERSION does)", r.reading.release.name, r.tool.name))
	}
	return strings.Join(clauses, ", and ")
}

// planReadings returns a plan for each reading that has its own script.
func (r *reader) planReadings(selected []*migration) (plans []*Plan, err error) {
	common := *r.plan
	releases := r.possibleReleases()
	for _, release := range releases {
		for _, takesOther := range []bool{false, true} {
			r.reading = reading{release: release, takesOther: takesOther, isOneOfMany: len(releases) > 1, sharesCommit: r.runsAtOnce}
			r.plan = common.clone()
			if err := r.writePlan(selected); err != nil {
				return nil, r.explainRefusal(err, len(plans) > 0)
			}

			r.plan.Reading = r.describeReading()
			if !slices.ContainsFunc(plans, func(p *Plan) bool { return p.Script == r.plan.Script }) {
				plans = append(plans, r.plan)
			}
			if len(r.reading.doubts) == 0 {
				break
			}
		}
	}

	return plans, nil
}

// explainRefusal adds the reading to an error that other readings might not have.
func (r *reader) explainRefusal(err error, hasOtherPlan bool) error {
	if !hasOtherPlan && !r.reading.isOneOfMany {
		return err
	}
	e := sqlerr.From(err)
	return e.WithHint("%s This applies if %s.", e.Hint, r.describeReading())
}

func (p *Plan) clone() *Plan {
	c := *p
	c.Skipped = slices.Clone(p.Skipped)
	c.Remarks = slices.Clone(p.Remarks)
	c.Assumptions = slices.Clone(p.Assumptions)
	return &c
}

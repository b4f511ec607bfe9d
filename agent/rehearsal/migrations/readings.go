package migrations

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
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

// planReadings returns a plan for each reading that runs the migrations differently. It fails if one of them does.
func (r *reader) planReadings(selected []*migration) (plans []*Plan, err error) {
	var failedReading string
	common := *r.plan
	releases := r.possibleReleases()
	for _, release := range releases {
		for _, takesOther := range []bool{false, true} {
			r.reading = reading{release: release, takesOther: takesOther, isOneOfMany: len(releases) > 1, sharesCommit: r.runsAtOnce}
			r.plan = common.clone()
			failure := r.writePlan(selected)
			r.plan.Reading = r.describeReading()

			if failure == nil && !slices.ContainsFunc(plans, r.plan.hasSameEffect) {
				plans = append(plans, r.plan)
			} else if failure != nil && err == nil {
				err = failure
				failedReading = r.plan.Reading
			}
			if len(r.reading.doubts) == 0 {
				break
			}
		}
	}

	if err != nil && len(plans) > 0 {
		e := sqlerr.From(err)
		return nil, e.WithHint("%s This applies if %s.", e.Hint, failedReading)
	}
	return plans, err
}

func (p *Plan) hasSameEffect(other *Plan) bool {
	return slices.Equal(essentialStatements(p.Script), essentialStatements(other.Script))
}

// dependsOnBlock matches statements that may behave differently alone in a transaction block than outside one.
var dependsOnBlock = regexp.MustCompile(`(?i)\b(commit|rollback|call|lock)\b`)

// essentialStatements returns the statements of a script, without a BEGIN and COMMIT that make no difference.
func essentialStatements(script string) (statements []string) {
	for _, p := range slices.DeleteFunc(splitQuery(script), piece.isEmpty) {
		statements = append(statements, withoutTerminator(p.statement))
		n := len(statements)
		if n < 3 || statements[n-3] != "BEGIN" || statements[n-1] != "COMMIT" {
			continue
		}
		if only := statements[n-2]; !lexer.RunsAlone(only) && !dependsOnBlock.MatchString(only) {
			statements = append(statements[:n-3], only)
		}
	}
	return statements
}

func (p *Plan) clone() *Plan {
	c := *p
	c.Skipped = slices.Clone(p.Skipped)
	c.Remarks = slices.Clone(p.Remarks)
	c.Assumptions = slices.Clone(p.Assumptions)
	return &c
}

package judge

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/queries"
	"foreshadow/sql/units"
)

// PhaseQuery is the phase of a new statement from a file that has a finding or a note. Its detail has several lines.
const PhaseQuery = "query"

// storedQueries limits the new statements in a report. Those that pass come last.
const storedQueries = 1000

// judgeNewStatements adds the findings on the statements that production does not run yet.
func judgeNewStatements(j *judgment) {
	if j.NewStatements == nil {
		return
	}
	findings := j.NewStatements.Findings
	for _, f := range findings[:min(len(findings), storedQueries)] {
		if f.Unchecked != "" {
			f.Notes = append(slices.Clone(f.Notes), "it is one of the unchecked statements "+f.Unchecked)
		}
		j.report.Queries = append(j.report.Queries, f.Query)
		line := f.Calls
		line.Phase = "after"
		line.Text = f.Text
		line.Note = "new statement"
		j.report.Statements = append(j.report.Statements, line)
	}

	byVerdict := map[string][]queries.Finding{}
	unchecked := map[string][]int{} // lines by reason
	for _, f := range findings {
		if f.Verdict != rehearsal.Pass || len(f.Notes) > 0 {
			byVerdict[f.Verdict] = append(byVerdict[f.Verdict], f)
		}
		if f.Unchecked != "" {
			unchecked[f.Unchecked] = append(unchecked[f.Unchecked], f.Line)
		}
	}
	for _, verdict := range []string{rehearsal.Fail, rehearsal.Unknown, rehearsal.Pass} {
		listNewStatements(j, byVerdict[verdict])
		if verdict != rehearsal.Pass && len(byVerdict[verdict]) > 0 {
			j.objections = append(j.objections, objectToNewStatements(byVerdict[verdict]))
		}
	}

	for _, reason := range slices.Sorted(maps.Keys(unchecked)) {
		lines := unchecked[reason]
		j.unchecked = append(j.unchecked, "the work of "+count(len(lines), "new statement")+" "+reason+listLines(lines))
	}
	j.unchecked.AddIf(j.NewStatements.Procedures > 0, "%s with CALL or DO", count(j.NewStatements.Procedures, "new statement"))
	j.addDetail("%s", summarizeNewStatements(j.NewStatements))

	if len(findings) == 0 && j.NewStatements.Omitted[queries.InProduction] == 0 {
		j.objections = append(j.objections, objection{rehearsal.Unknown, "the new statements could not be judged",
			"the file has no statement of the application", "Check that the test suite has run its tests."})
	}
}

// listLines returns the first lines of the file in parentheses. Statements with a rate have the line 0.
func listLines(lines []int) string {
	const listed = 5
	var numbers []string
	for _, line := range lines {
		if line > 0 {
			numbers = append(numbers, strconv.Itoa(line))
		}
	}

	switch {
	case len(numbers) == 0:
		return ""
	case len(numbers) == 1:
		return " (line " + numbers[0] + ")"
	case len(numbers) > listed:
		numbers = append(numbers[:listed], "...")
	}
	return " (lines " + strings.Join(numbers, ", ") + ")"
}

func summarizeNewStatements(result *queries.Result) string {
	var omitted []string
	for _, reason := range slices.Sorted(maps.Keys(result.Omitted)) {
		if n := result.Omitted[reason]; n > 0 {
			omitted = append(omitted, fmt.Sprintf("%d %s", n, reason))
		}
	}

	summary := rehearsal.Notes{"judged " + count(len(result.Findings), "new statement")}
	summary.AddIf(len(omitted) > 0, "left out %s", strings.Join(omitted, "; "))
	return summary.String()
}

func objectToNewStatements(findings []queries.Finding) objection {
	first := findings[0]
	cause := rehearsal.Notes{rehearsal.OneLine(first.Text) + " " + first.Cause}
	cause.AddIf(len(findings) > 1, "%d new statements are affected", len(findings))

	o := objection{verdict: first.Verdict, summary: "a new statement could not be judged", cause: cause.String(),
		action: fmt.Sprintf("%s To accept it, add %s to %s.", first.Action, first.Dismissal, dismiss.File)}
	if first.Verdict == rehearsal.Fail {
		o.summary = "a new statement is rejected or reads too much"
	}
	return o
}

func listNewStatements(j *judgment, findings []queries.Finding) {
	for _, f := range findings[:min(len(findings), listedStatements)] {
		if f.Line == 0 {
			j.addCheck(PhaseStatement, rehearsal.OneLine(f.Text), f.Verdict, describeQuery(f.Query).String())
		} else {
			j.addCheck(PhaseQuery, rehearsal.OneLine(f.Text), f.Verdict, strings.Join(describeQuery(f.Query), "\n"))
		}
	}
	if more := len(findings) - listedStatements; more > 0 {
		j.addCheck(PhaseQuery, fmt.Sprint(more, " more"), findings[0].Verdict, "see --format json, or foreshadow.rehearsal_queries")
	}
}

// describeQuery returns the cause, the evidence and the fix.
func describeQuery(q rehearsal.Query) (lines rehearsal.Notes) {
	lines.AddIf(q.Cause != "", "it %s", q.Cause)
	lines = append(lines, q.Notes...)
	hasEvidence := q.Verdict == rehearsal.Fail && q.Ordinary != nil
	switch {
	case hasEvidence && q.Busiest != nil:
		lines = append(lines, "an ordinary key "+q.Ordinary.String(), "the busiest key "+q.Busiest.String())
	case hasEvidence:
		lines = append(lines, "a call "+q.Ordinary.String())
	}
	if q.Indexed != nil {
		lines = append(lines, "fix: "+strings.Join(q.Indexes, " "),
			fmt.Sprintf("with that (%s), it %s", units.Size(q.IndexBytes), q.Indexed))
	}

	var identity []string
	if q.Line > 0 {
		identity = append(identity, fmt.Sprint("line ", q.Line))
	}
	if q.Dismissal != "" {
		identity = append(identity, "identifier "+q.Dismissal)
	}
	lines.AddIf(len(identity) > 0, "%s", strings.Join(identity, ", "))
	return lines
}

// Package judge decides whether a release, settings or upgrade test passes. Package release calls it with a Record of
// measurements. It uses no server, clock or context, so the same record always gets the same report.
package judge

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/rehearsal"
)

const (
	minJudgedShare   = 0.95    // of the primary's time, for a pass
	listedStatements = 10      // failed statements, and unjudged ones, that are also listed as steps
	notableDisk      = 1 << 20 // the details leave out a need of fewer bytes
)

// Phases of the steps that explain a verdict. They follow the steps of the change.
const (
	PhaseAdvice    = "advice"    // Text holds safer statements, if there are any
	PhaseStatement = "statement" // a statement of the load that failed or was not judged
)

// Limits holds the user's limits for a pass.
type Limits struct {
	MaxBlock time.Duration // for which a migration may block the load
}

// Result is the verdict on a record, with its explanation.
type Result struct {
	rehearsal.Report // without the fields that identify the test

	// UnsafeStatement is a blocking statement for which the advice would be more specific with Record.Safer.
	UnsafeStatement string
}

// judgment holds the state of one call of Decide.
type judgment struct {
	Record
	Limits
	report  Result
	refused bool             // the migration's own error has aborted it
	blocks  map[int]string   // by step, how it blocks the load
	checks  []rehearsal.Step // the lines of the report that follow the migration's steps
	covered coverage

	influences map[int]influence   // by statement
	replayed   *rehearsal.Fidelity // of the statements that the change can affect; nil without a load

	stepsAtFault map[string]int // by the summary of a failure whose cause names no step

	objections []objection // other than blocking steps and failed statements
	details    []string
	unchecked  rehearsal.Notes // the checks that applied, but could not run
	warning    string          // sentences that follow a pass
	fullSize   string          // the sentence with the estimates from a sample, which ends the reason

	remarksOnQueue bool // one of the details names a lock request that may wait
}

// Decide judges a record, which it does not modify.
func Decide(record Record, limits Limits) Result {
	j := judgment{Record: record, Limits: limits, blocks: map[int]string{}, influences: map[int]influence{},
		stepsAtFault: map[string]int{}}
	reach := newReach(&record)
	for i, c := range record.Compared {
		j.influences[i] = reach.influenceOn(c)
	}

	p := &j.report
	p.Needs = j.Needs
	for _, s := range j.Steps {
		p.Steps = append(p.Steps, s.Step)
	}

	if j.Kind != QueriesOnly {
		j.judgeChange()
	}
	judgeNewStatements(&j)

	decisive := questionResult(&j, j.decisiveObjection())
	p.Verdict = decisive.verdict
	p.Reason = decisive.String()
	if p.Verdict == rehearsal.Pass {
		p.Reason += j.uncheckedSentence() + j.warning
	}
	p.Reason = strings.TrimSpace(p.Reason + " " + j.fullSize)

	j.blameStep(decisive)
	for i, problem := range j.blocks {
		p.Steps[i].Detail = rehearsal.Notes{p.Steps[i].Detail, problem}.String()
	}
	j.listStatements(j.covered.failed)
	j.listStatements(j.covered.unjudged)
	if more := j.Projection.Textless; more > 0 && j.Kind != QueriesOnly {
		j.addCheck(PhaseStatement, fmt.Sprint(more, " more"), rehearsal.Unknown,
			"the agent has not read their texts; see foreshadow status")
	}
	j.reportDetails()
	p.Steps = append(p.Steps, j.checks...)
	return *p
}

// judgeChange judges the change itself, and its effect on the statements that production runs.
func (j *judgment) judgeChange() {
	switch j.Kind {
	case Script:
		j.judgeScript()
	case Command:
		j.judgeCommand()
	default:
		j.judgeServer()
	}
	judgeConstraints(j)
	judgeLosses(j)
	j.judgeLocks()
	j.reportRuns()
	j.judgeStatements()
	judgePrivileges(j)
	j.noteUnchecked("the states that a statement writes", (*Comparison).statesUnavailable)
	judgePreparedStatements(j)
	judgeGaps(j)
	judgeIndexGaps(j)
	judgeDifferences(j)
	judgeSameNames(j)
	judgeSharedIDs(j)
	j.judgeCoverage()
}

func (j *judgment) addCheck(phase, text, verdict, detail string) {
	check := rehearsal.NewCheck(phase, verdict, detail)
	check.Text = text
	j.checks = append(j.checks, check)
}

// reportDetails adds the remarks that do not affect the verdict.
func (j *judgment) reportDetails() {
	covered := j.covered
	compared := len(j.Compared) > 0
	var n rehearsal.Notes
	n.AddIf(compared, "%s", covered)
	if checks := j.completedChecks(); j.report.Verdict == rehearsal.Pass && len(checks) > 0 {
		n = append(n, "also checked "+checks.String())
	}
	n.AddIf(j.Remembered > 0, "statements whose baseline is from an earlier test: %d", j.Remembered)
	n = append(n, j.Durations...)

	sentChanges := slices.ContainsFunc(j.Steps, func(s Step) bool { return s.IsChange })
	n.AddIf(j.Kind == Command && j.CommandSucceeded() && !sentChanges,
		"the command sent only queries, so it may have had no migration to apply")
	if j.report.Verdict == rehearsal.Pass && !j.remarksOnQueue {
		n.AddIf(j.needsLockTimeout(), "an unusually long transaction would make calls queue, so set lock_timeout")
	}
	n.AddIf(j.Kind.ChangesServer() && compared, "statements with a changed plan: %d; with compared results: %d of %d",
		covered.replanned, covered.results, covered.total)
	if needs := j.report.Needs; needs != nil && (needs.DiskPeak >= notableDisk || needs.ReplicaLag >= 1) {
		n.AddIf(j.fullSize == "", "%s", needs)
		n.AddIf(j.fullSize != "", "by the estimate for the full size, %s", needs)
	}

	for _, detail := range append(n, j.details...) {
		j.addCheck(rehearsal.PhaseDetail, "", "", detail)
	}
}

// Package judge decides whether a release, settings or upgrade test passes. Package release calls it with a Record of
// measurements. It uses no server, clock or context, so the same record always gets the same report.
package judge

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/rehearsal"
	"foreshadow/sql/units"
)

const (
	minJudgedShare   = 0.95    // of the primary's time, for a pass
	listedStatements = 10      // failed statements, and unjudged ones, that are also listed as steps
	notableDisk      = 1 << 20 // the reason leaves out a need of fewer bytes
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
}

// Decide judges a record, which it does not modify.
func Decide(record Record, limits Limits) Result {
	j := judgment{Record: record, Limits: limits, blocks: map[int]string{}}
	p := &j.report
	p.Needs = j.Needs
	for _, s := range j.Steps {
		p.Steps = append(p.Steps, s.Step)
	}

	switch j.Kind {
	case Script:
		j.judgeScript()
	case Command:
		j.judgeCommand()
	case Settings, Upgrade:
		j.judgeServer()
	}
	j.judgePrivileges()
	j.judgeLocks()
	j.reportRuns()
	j.judgeStatements()

	p.Verdict, p.Reason = j.verdict()
	j.extendReason()

	for i, problem := range j.blocks {
		p.Steps[i].Detail = rehearsal.Notes{p.Steps[i].Detail, problem}.String()
	}
	j.addAdvice()
	j.listStatements(j.covered.failed)
	j.listStatements(j.covered.unjudged)
	if more := j.Projection.Textless; more > 0 {
		j.addCheck(PhaseStatement, fmt.Sprint(more, " more"), rehearsal.Unknown,
			"the agent has not read their texts; see foreshadow status")
	}
	p.Steps = append(p.Steps, j.checks...)
	return *p
}

func (j *judgment) addCheck(phase, text, verdict, detail string) {
	check := rehearsal.NewCheck(phase, verdict, detail)
	check.Text = text
	j.checks = append(j.checks, check)
}

// verdict combines the findings. An aborted migration decides alone. Otherwise, a failure takes precedence over a doubt.
func (j *judgment) verdict() (verdict, reason string) {
	if j.refused {
		s := j.Steps[j.ErrStep]
		reason = rehearsal.OneLine(s.Text) + ": " + s.Detail
		if cause := environmentCause(j.Err, j.MigrationRole); cause != "" {
			return rehearsal.Unknown, reason + "; " + cause
		}
		return rehearsal.Fail, reason
	}

	if reason := j.describeFirst(rehearsal.Fail); reason != "" {
		return rehearsal.Fail, reason
	}
	if n := len(j.covered.failed); n > 0 {
		reason := rehearsal.Notes{j.covered.failed[0].String()}
		reason.AddIf(n > 1, "%d statements are affected", n)
		return rehearsal.Fail, reason.String()
	}

	if reason := j.describeFirst(rehearsal.Unknown); reason != "" {
		return rehearsal.Unknown, reason
	}
	if gap := j.describeGap(); gap != "" {
		return rehearsal.Unknown, subjects[j.Kind] + " ran, but " + gap
	}

	if j.Kind.ChangesServer() {
		return rehearsal.Pass, "no query got slower, failed or returned other rows"
	}
	return rehearsal.Pass, "no lock blocks the load for more than " + units.Duration(j.MaxBlock) +
		", and no query got slower or failed"
}

// blockingStep returns the first blocking step with a verdict, or -1. Errors that were retried do not count.
func (j *judgment) blockingStep(verdict string) int {
	for i, s := range j.report.Steps {
		if s.Verdict == verdict && j.blocks[i] != "" {
			return i
		}
	}
	return -1
}

// describeFirst describes the first blocking step or check with a verdict, or returns "".
func (j *judgment) describeFirst(verdict string) string {
	if i := j.blockingStep(verdict); i >= 0 {
		return rehearsal.OneLine(j.Steps[i].Text) + " " + j.blocks[i]
	}

	for _, s := range j.checks {
		if s.Verdict != verdict {
			continue
		}
		if !j.Kind.ChangesServer() {
			return s.Detail
		}
		return strings.Join(strings.Fields(fmt.Sprintf("%s: %.600s", strings.TrimSpace(s.Phase+" "+s.Text), s.Detail)), " ")
	}
	return ""
}

// extendReason adds the remarks that do not affect the verdict.
func (j *judgment) extendReason() {
	covered := j.covered
	compared := len(j.Compared) > 0
	n := rehearsal.Notes{j.report.Reason}
	n.AddIf(compared, "%s", covered)
	n = append(n, j.Durations...)

	sentChanges := slices.ContainsFunc(j.Steps, func(s Step) bool { return s.IsChange })
	n.AddIf(j.Kind == Command && j.CommandSucceeded() && !sentChanges,
		"the command sent only queries, so it may have had no migration to apply")
	if j.report.Verdict == rehearsal.Pass {
		n.AddIf(j.needsLockTimeout(), "long transactions were not tested, so set lock_timeout")
		n.AddIf(covered.reshaped > 0, "result columns changed, so clients must prepare their statements again")
	}
	n.AddIf(j.Kind.ChangesServer() && compared, "statements with a changed plan: %d; with compared results: %d of %d",
		covered.replanned, covered.results, covered.total)
	n.AddIf(j.Needs != nil && (j.Needs.DiskPeak >= notableDisk || j.Needs.ReplicaLag >= 1), "%s", j.Needs)
	j.report.Reason = n.String()
}

// addAdvice adds the safer way to write a migration that has failed the test.
func (j *judgment) addAdvice() {
	if j.Kind.ChangesServer() || j.refused {
		return
	}

	var advice, sql string
	if i := j.blockingStep(rehearsal.Fail); i >= 0 {
		advice, sql = j.adviseOnBlock(j.Steps[i])
	} else if len(j.covered.failed) > 0 {
		advice = j.covered.failed[0].advice
	}
	if advice != "" {
		j.addCheck(PhaseAdvice, sql, "", advice)
	}
}

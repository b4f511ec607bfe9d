package judge

import (
	"cmp"
	"fmt"
	"strings"

	"foreshadow/agent/rehearsal"
	"foreshadow/sql/units"
)

// objection is a finding that prevents a pass.
type objection struct {
	verdict string
	summary string // one short clause, such as "the migration loses data"
	cause   string // a clause that names the step, statement or object
	action  string // whole sentences that say what to do next
}

// String returns the reason of a verdict.
func (o objection) String() string {
	text := strings.TrimSuffix(o.summary, ".") + "."
	if o.cause != "" {
		text += " Cause: " + strings.TrimSuffix(o.cause, ".") + "."
	}
	if o.action != "" {
		text += " Next: " + o.action
	}
	return text
}

// object records an objection, and adds its line to the report.
func (j *judgment) object(phase string, o objection) {
	j.addCheck(phase, "", o.verdict, o.cause)
	j.objections = append(j.objections, o)
}

// addDetail adds a remark that does not affect the verdict.
func (j *judgment) addDetail(format string, args ...any) {
	j.details = append(j.details, fmt.Sprintf(format, args...))
}

// decisiveObjection combines the findings. Of an aborted migration, only its error and its blocks count. A failure takes
// precedence over a doubt. Without an objection, the result has the verdict pass.
func (j *judgment) decisiveObjection() objection {
	if j.refused {
		refusal := j.judgeRefusal()
		if i := j.blockingStep(rehearsal.Fail); i >= 0 && refusal.verdict != rehearsal.Fail {
			return objectToBlock(j, i)
		}
		return refusal
	}

	for _, verdict := range []string{rehearsal.Fail, rehearsal.Unknown} {
		if i := j.blockingStep(verdict); i >= 0 {
			return objectToBlock(j, i)
		}
		if verdict == rehearsal.Fail && len(j.covered.failed) > 0 {
			return objectToStatements(j)
		}
		for _, o := range j.objections {
			if o.verdict == verdict {
				return o
			}
		}
	}

	if j.Kind == QueriesOnly {
		return objection{verdict: rehearsal.Pass, summary: "no new statement is rejected or reads too much"}
	}
	if j.Kind.ChangesServer() {
		return objection{verdict: rehearsal.Pass, summary: "no query got slower, failed or returned other rows"}
	}
	return objection{verdict: rehearsal.Pass, summary: "no lock blocks the load for more than " +
		units.Duration(j.MaxBlock) + ", and no query got slower or failed"}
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

const actionIdleHost = "Run the test again when the host is less busy."

// objectToBlock explains a blocking step, and adds the advice on it to the report.
func objectToBlock(j *judgment, step int) objection {
	o := objection{verdict: j.report.Steps[step].Verdict,
		cause: rehearsal.OneLine(j.Steps[step].Text) + " " + j.blocks[step]}
	if o.verdict == rehearsal.Unknown {
		o.summary = "the migration may block the application"
		o.action = "Commit in short transactions, or run the test again when the host is less busy."
		return o
	}

	advice, sql := j.adviseOnBlock(j.Steps[step])
	j.addCheck(PhaseAdvice, sql, "", advice)
	o.summary = "the migration blocks the application"
	o.action = advice
	if sql != "" {
		o.action = "Use the safer statements in the report."
	}
	return o
}

// objectToStatements explains the failed statement that takes the most time, and adds the advice on it to the report.
func objectToStatements(j *judgment) objection {
	failed := j.covered.failed
	cause := rehearsal.Notes{failed[0].String()}
	cause.AddIf(len(failed) > 1, "%d statements are affected", len(failed))

	summary := subjects[j.Kind] + " breaks or slows down the application"
	j.stepsAtFault[summary] = j.stepThatHarmed(failed[0].comparison)

	var advice string
	if !j.Kind.ChangesServer() && failed[0].advice != "" {
		advice = failed[0].advice
		j.addCheck(PhaseAdvice, "", "", advice)
	}
	return objection{rehearsal.Fail, summary, cause.String(),
		cmp.Or(advice, "Compare the statement's plans and results in foreshadow.rehearsal_statements.") + failed[0].dismissal()}
}

package testreport

import (
	"slices"
	"strings"
)

// Reports before version 3, load tests and drills have no findings, and agents up to release 0.4.0 send none. This file
// recovers the decisive one from the reason. The wording that it expects is that of those releases.

// The agent joins the parts of a reason with these words.
const (
	causeLabel = "Cause: "
	nextLabel  = " Next: "
)

// splitReason fills in the parts of the reason. The reason of an error that prevented the test has no parts.
func (r *Report) splitReason() {
	r.Summary = r.Reason
	if r.Kind == "" {
		return
	}

	summary, rest, _ := strings.Cut(r.Reason, ". ")
	r.Summary = strings.TrimSuffix(summary, ".")
	rest = " " + rest
	if i := strings.LastIndex(rest, nextLabel); i >= 0 && r.Verdict != Pass {
		r.Next = rest[i+len(nextLabel):]
		rest = rest[:i]
	}

	if cause, isCause := strings.CutPrefix(strings.TrimSpace(rest), causeLabel); isCause {
		r.Cause = cause
	} else {
		r.Caveats = strings.TrimSpace(rest)
	}
}

// citedStep returns the step of the change, or the new statement, with which the cause begins. A step can be at fault
// although it has no verdict, as when captured rows violate its constraint; it must then be the only one that matches.
func (r *Report) citedStep() *Step {
	var matches []*Step
	for i, s := range r.Steps {
		isCited := strings.HasPrefix(r.Cause, s.Name()+" ") || strings.HasPrefix(r.Cause, s.Name()+": ")
		if !isCited || s.Statement == nil {
			continue
		}
		if s.Verdict != nil && s.Phase != phaseStatement {
			return &r.Steps[i]
		}
		matches = append(matches, &r.Steps[i])
	}

	if len(matches) == 1 && matches[0].isOfChange() {
		return matches[0]
	}
	return nil
}

// blamedStep returns the step to which the agent attributes a failure whose cause does not name it.
func (r *Report) blamedStep() *Step {
	for i, s := range r.Steps {
		hasSummary := r.Summary != "" && strings.Contains(value(s.Detail), r.Summary)
		if hasSummary && s.isOfChange() && s.Statement != nil && s.Verdict != nil {
			return &r.Steps[i]
		}
	}
	return nil
}

// citesLoadStatement reports whether the cause begins with a statement of the application.
func (r *Report) citesLoadStatement() bool {
	return slices.ContainsFunc(r.stepsOf(phaseStatement), func(s Step) bool { return strings.HasPrefix(r.Cause, s.Name()) })
}

package testreport

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"foreshadow/agent/rehearsal/migrations"
	"foreshadow/sql/lexer"
)

// The agent joins the parts of a reason with these words.
const (
	causeLabel = "Cause: "
	nextLabel  = " Next: "

	seeSaferStatements = "Use the safer statements in the report."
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

// diagnosis is what a reader needs first: the statement at fault, the evidence, and the fix.
type diagnosis struct {
	Step     *Step // may be nil
	Evidence []string
	Next     string
	Script   *Step // the advice with safer statements; may be nil
}

// Diagnosis explains the verdict.
func (r *Report) Diagnosis() diagnosis {
	d := diagnosis{Step: r.citedStep(), Next: r.Next}
	switch {
	case d.Step != nil && d.Step.Phase == phaseQuery:
		d.Evidence = d.Step.Lines()
	case d.Step != nil:
		rest := strings.TrimPrefix(r.Cause, d.Step.Name())
		if message, isError := strings.CutPrefix(rest, ": "); isError {
			d.Evidence = []string{message}
		} else {
			d.Evidence = []string{"it" + rest}
		}
	case r.Cause != "":
		d.Evidence = []string{r.Cause}
		d.Step = cmp.Or(r.blamedStep(), r.onlyChange())
	}

	for _, advice := range r.Advice() {
		if value(advice.Statement) != "" {
			d.Script = &advice
		}
		if detail := value(advice.Detail); !strings.Contains(d.Next, detail) {
			d.Next = strings.TrimSpace(strings.Replace(d.Next, seeSaferStatements, "", 1) + " " + detail)
		}
	}
	return d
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

// onlyChange returns the step that has failed the test or affected a statement of the application, if no other can have
// done it.
func (r *Report) onlyChange() *Step {
	isChange := func(s Step) bool {
		return s.isOfChange() && s.Statement != nil && lexer.TransactionControl(*s.Statement) == lexer.NoControl && !s.isSetting()
	}
	isCited := func(s Step) bool { return s.Phase == phaseStatement && strings.HasPrefix(r.Cause, s.Name()) }
	isDueToChange := r.Verdict == Fail && r.Kind == kindRelease || slices.ContainsFunc(r.Steps, isCited)

	i := slices.IndexFunc(r.Steps, isChange)
	if i < 0 || slices.ContainsFunc(r.Steps[i+1:], isChange) || !isDueToChange {
		return nil
	}
	return &r.Steps[i]
}

// isExplained reports whether the diagnosis already says what a step says.
func (r *Report) isExplained(s Step) bool {
	if s.Verdict == nil {
		return false
	}
	if atFault := cmp.Or(r.citedStep(), r.blamedStep()); atFault != nil && *atFault == s {
		return true
	}
	isAboutCause := s.Statement == nil || strings.HasPrefix(r.Cause, s.Name())
	return isAboutCause && strings.Contains(r.Reason, strings.TrimSuffix(value(s.Detail), "."))
}

// locateSteps sets the file and the line of the steps that a report can point to.
func (r *Report) locateSteps(plan *migrations.Plan) {
	r.splitReason()
	atFault := r.Diagnosis().Step
	earlier := map[string]int{}
	for i := range r.Steps {
		s := &r.Steps[i]
		statement := value(s.Statement)
		position := earlier[statement]
		earlier[statement]++
		if !s.isOfChange() || s.Verdict == nil && s != atFault {
			continue
		}

		// A retry repeats statements, so that only one that occurs once can be identified.
		places := plan.Find(statement)
		if len(places) == 1 {
			position = 0
		} else if s.Phase != phaseMigration {
			continue
		}
		if position < len(places) {
			s.File = relativePath(places[position].Path)
			s.Line = int64(places[position].Line)
		}
	}
}

// LocateQueries sets the file and the line of the new statements. The steps list them in the order of Queries.
func (r *Report) LocateQueries(file string) {
	remaining := slices.Clone(r.Queries)
	for i, s := range r.Steps {
		found := slices.IndexFunc(remaining, func(q Query) bool {
			return s.Phase == phaseQuery && q.Verdict == value(s.Verdict) && lexer.Fold(q.Statement, maxNameLength) == s.Name()
		})
		if found >= 0 && value(remaining[found].Line) > 0 {
			r.Steps[i].File = relativePath(file)
			r.Steps[i].Line = *remaining[found].Line
			remaining = slices.Delete(remaining, found, found+1)
		}
	}
}

// LocateError records the place of a syntax error that prevented the test, and shortens its path in the reason.
func (r *Report) LocateError(place migrations.Place) {
	r.errorAt = Step{File: relativePath(place.Path), Line: int64(place.Line)}
	r.Reason = strings.Replace(r.Reason, place.Path, r.errorAt.File, 1)
}

// relativePath shortens a path below the working directory, which in CI is the root of the repository.
func relativePath(path string) string {
	dir, _ := os.Getwd()
	if relative, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(relative) {
		return filepath.ToSlash(relative)
	}
	return path
}

// Place returns the step's file and line, or "".
func (s Step) Place() string {
	if s.File == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", s.File, s.Line)
}

// maxAnnotations is the number of errors that GitHub shows for one step of a job.
const maxAnnotations = 10

// These escape the parts of a workflow command. A line can also contain a command of the older form ##[name].
var (
	annotationMessage  = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", "##[", "## [")
	annotationProperty = strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", "##[", "## [", ":", "%3A", ",", "%2C")
)

// Annotations returns GitHub's workflow commands for the verdict, and for the other findings that have a line.
func (r *Report) Annotations() (commands []string) {
	add := func(verdict string, s Step, title, message string) {
		level := map[string]string{Fail: "error", Unknown: "warning"}[verdict]
		if level == "" || len(commands) == maxAnnotations {
			return
		}
		var place string
		if s.File != "" {
			place = fmt.Sprintf("file=%s,line=%d,", annotationProperty.Replace(s.File), s.Line)
		}
		commands = append(commands, fmt.Sprintf("::%s %stitle=%s::%s", level, place, annotationProperty.Replace(title),
			annotationMessage.Replace(message)))
	}

	d := r.Diagnosis()
	if r.Kind == "" {
		add(r.Verdict, r.errorAt, r.Verdict, r.Reason)
	} else {
		message := strings.TrimSpace(strings.Join(append(d.Evidence, d.Next), "\n"))
		add(r.Verdict, value(d.Step), r.Verdict+": "+r.Summary, cmp.Or(message, r.Reason))
	}
	for _, s := range r.Steps {
		if s.File != "" && !r.isExplained(s) {
			add(value(s.Verdict), s, value(s.Verdict), value(s.Detail))
		}
	}
	return commands
}

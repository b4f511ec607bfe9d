package judge

import (
	"slices"
	"strings"
	"time"

	"foreshadow/agent/rehearsal/report"
	"foreshadow/sql/lexer"
	"foreshadow/sql/units"
)

// reportWriter turns the outcomes of the checks into a Result.
type reportWriter struct {
	*judgment
	result  Result
	found   findings     // those with a verdict
	remarks report.Notes // of the checks

	isDeducted bool // a step is within max_block only without the time that it waited for a busy host
}

func writeReport(j *judgment, outcomes []outcome) Result {
	w := &reportWriter{judgment: j}
	w.result.Checks = checksOf(outcomes)
	w.result.Verdict = report.VerdictOf(w.result.Checks)
	w.result.Needs = j.Needs

	w.addSteps()
	w.addStatements()
	w.addNewStatements()
	for _, o := range outcomes {
		for _, f := range o.findings {
			w.add(f)
		}
	}
	w.orderFindings()
	w.addFindings()
	w.addAdvice()
	w.addFullSize()
	w.addScaledDurations()
	w.addRemarks()
	w.result.Explain()
	return w.result
}

// checksOf returns one result for each name, which is the worst of those that have it.
func checksOf(outcomes []outcome) (all []report.Check) {
	rank := map[report.Outcome]int{report.DoesNotApply: 0, report.Held: 1, report.CouldNotTell: 2, report.FoundHarm: 3}
	for _, o := range outcomes {
		i := slices.IndexFunc(all, func(c report.Check) bool { return c.Name == o.Name })
		if i < 0 {
			all = append(all, o.Check)
		} else if rank[o.Outcome] > rank[all[i].Outcome] {
			all[i] = o.Check
		}
	}
	return all
}

func (w *reportWriter) addSteps() {
	for i, s := range w.Steps {
		if deducted := w.blocking.deductedTime(i); deducted > 0 {
			w.isDeducted = true
			s.Detail = report.Notes{s.Detail, units.Duration(deducted) + " is deducted from the lock's time, because the " +
				"migration waited for a CPU or for the test's measurements"}.String()
		}
		w.result.Steps = append(w.result.Steps, s.Step)
	}
	w.result.Steps = append(w.result.Steps, w.rollback.steps...)
}

// add records a finding, unless another check has found the same.
func (w *reportWriter) add(f finding) {
	isRepeated := func(known finding) bool { return known.Summary == f.Summary && known.Cause == f.Cause }
	switch {
	case f.expectedDDL != "":
		w.result.Unstored.ExpectedDDL = f.expectedDDL
	case f.line != nil:
		w.result.Steps = append(w.result.Steps, *f.line)
	case f.Verdict == "":
		w.remarks = append(w.remarks, f.Cause)
	case f.marksStep || !slices.ContainsFunc(w.found, isRepeated):
		w.found.add(f)
	}
}

// orderFindings puts the worst first, and makes sure that the first one explains the verdict.
func (w *reportWriter) orderFindings() {
	slices.SortStableFunc(w.found, func(a, b finding) int { return report.CompareSeverity(a.Verdict, b.Verdict) })

	isExplained := len(w.found) > 0 && w.found[0].PreventsPass()
	switch {
	case w.result.Verdict == report.Pass:
		w.found = slices.Insert(w.found, 0, objection(report.Pass, w.summarizePass(), "", ""))
	case !isExplained:
		i := slices.IndexFunc(w.result.Checks, func(c report.Check) bool { return c.Outcome == report.CouldNotTell })
		unmade := w.result.Checks[i]
		f := objection(report.Unknown, summaryUnmade, unmade.Reason, unmade.Remedy)
		f.Check = unmade.Name
		w.found = slices.Insert(w.found, 0, f)
	}
}

func (w *reportWriter) summarizePass() string {
	switch {
	case w.Kind == QueriesOnly:
		return "no new statement is rejected or reads too much"
	case w.Kind.ChangesServer():
		return "no query got slower, failed or returned other rows"
	case len(w.Compared) == 0:
		return "no check has found a harm, and no statement of the application is known"
	}

	limit := units.Duration(w.MaxBlock)
	if w.isDeducted {
		limit += " after deducting the time that the migration waited for a CPU or for the test"
	}
	return "no lock blocks the load for more than " + limit + ", and no query got slower or failed"
}

// addFindings adds the findings, marks their steps, and lists them among the steps.
func (w *reportWriter) addFindings() {
	for i, f := range w.found {
		if f.PreventsPass() && f.Step == 0 && f.Check != rollback {
			w.attribute(&f)
		}
		if f.PreventsPass() {
			f.Names = f.subjects
			if f.column != "" {
				f.Names = append(slices.Clip(f.subjects), f.column)
			}
		}
		w.result.Findings = append(w.result.Findings, f.Finding)

		switch {
		case f.marksStep:
			w.markStep(f, f.stepDetail)
			continue
		case f.blamesStep && f.Step > 0:
			w.markStep(f, f.Summary)
		}

		isListed := f.phase != "" && !f.isUnlisted
		if f.PreventsPass() && isListed {
			line := report.NewCheck(f.phase, f.Verdict, f.Cause)
			line.Kind = report.FindingLine
			hasIdentifier := f.Dismissal != "" && strings.Contains(f.Next, f.Dismissal)
			if hasIdentifier && i > 0 { // the reason has that of the first one
				line.Detail += " (identifier " + f.Dismissal + ")"
			}
			w.result.Steps = append(w.result.Steps, line)
		}
	}
}

// attribute finds the steps that can have caused a finding: those that use its subjects, or else the only change.
func (w *reportWriter) attribute(f *finding) {
	var changes, suspects []int
	for i, s := range w.Steps {
		if !w.isChange(s) {
			continue
		}
		changes = append(changes, i+1)
		if len(f.subjects) > 0 && w.namesOfStep(i).HasAny(f.subjects...) {
			suspects = append(suspects, i+1)
		}
	}

	isDueToChange := f.Verdict == report.Fail || len(f.subjects) > 0
	switch {
	case len(suspects) > 1:
		f.Suspects = suspects
	case len(suspects) == 1:
		f.Step = suspects[0]
	case len(changes) == 1 && isDueToChange:
		f.Step = changes[0]
	}
}

// isChange reports whether a step can alter the schema or rows.
func (w *reportWriter) isChange(s Step) bool {
	if w.Kind == Command {
		return s.IsChange
	}
	tokens := lexer.Scan(s.Text)
	return len(tokens) > 0 && !tokens[0].Is("set")
}

func (w *reportWriter) markStep(f finding, detail string) {
	s := &w.result.Steps[f.Step-1]
	if s.Verdict != report.Fail {
		s.Verdict = f.Verdict
	}
	if !strings.Contains(s.Detail, detail) {
		s.Detail = report.Notes{s.Detail, detail}.String()
	}
}

// addAdvice adds the advice on the first step that safer statements could replace, or else that on the first finding.
func (w *reportWriter) addAdvice() {
	i := max(0, slices.IndexFunc(w.found, func(f finding) bool { return f.needsSafer }))
	f := w.found[i]
	if f.advice != "" {
		w.result.Advice = &report.Advice{Finding: i, Text: f.advice, Script: f.safer}
	}
	if f.needsSafer {
		w.result.UnsafeStatement = w.Steps[f.Step-1].Text
	}
}

// addRemarks adds what does not affect the verdict.
func (w *reportWriter) addRemarks() {
	covered := w.replay.covered
	compared := len(w.Compared) > 0
	var n report.Notes
	n.AddIf(w.IsAbortedByError(), "most checks need the whole migration, so correcting the error may reveal further findings")
	n.AddIf(compared, "%s", covered)
	n.AddIf(w.TesterRole != "" && w.MigrationRole != w.TesterRole, "the migration ran as role %q", w.MigrationRole)
	if checks := w.completedChecks(); w.result.Verdict == report.Pass && len(checks) > 0 {
		n = append(n, "also checked "+checks.String())
	}
	n.AddIf(covered.uncalled > 0, "statements that were not called after the migration, because it cannot change their outcome: %d",
		covered.uncalled)
	n.AddIf(w.Remembered > 0, "statements whose baseline is from an earlier test: %d", w.Remembered)
	n = append(n, w.Durations...)

	n.AddIf(w.Kind.ChangesServer() && compared, "statements with a changed plan: %d; with compared results: %d of %d",
		covered.replanned, covered.results, covered.total)
	if needs := w.result.Needs; needs != nil && areNotable(needs) {
		n.AddIf(w.result.FullSize == nil, "%s", needs)
		n.AddIf(w.result.FullSize != nil, "by the estimate for the full size, %s", needs)
	}

	w.result.AddRemarks(slices.Concat(n, w.remarks)...)
	if w.Kind != QueriesOnly {
		w.result.AddRemarks(slices.Concat(w.describeInstance(), w.Projection.Remarks())...)
	}
}

func areNotable(needs *report.Needs) bool {
	return needs.DiskPeak >= notableDisk || needs.ReplicaLag >= 1
}

// completedChecks describes what a test has checked, apart from the statements.
func (w *reportWriter) completedChecks() (checks report.Notes) {
	locked := map[uint32]bool{}
	for _, request := range w.Contention.Requests {
		locked[request.OID] = true
	}

	var onRows, onWrites int
	var from time.Time
	for _, c := range w.Constraints {
		if c.Today.State >= Satisfied {
			onRows++
		}
		if c.Recent.State >= Satisfied {
			onWrites++
		}
		if c.Recent.From.After(from) {
			from = c.Recent.From
		}
	}
	compared := slices.DeleteFunc(slices.Clone(w.Changed), func(t TableChange) bool { return t.Rows == 0 || t.Err != nil })

	checks.AddIf(len(locked) > 0, "the locks on %s", count(len(locked), "table"))
	checks.AddIf(onRows > 0, "%s on today's rows", count(onRows, "constraint"))
	checks.AddIf(onWrites > 0 && !from.IsZero(), "%s on the writes since %s", count(onWrites, "constraint"), formatTime(from))
	checks.AddIf(len(compared) > 0, "%s for lost data", count(len(compared), "table"))
	return checks
}

func count(n int, noun string) string { return report.Count(n, noun) }

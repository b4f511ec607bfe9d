package judge

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/workload"
)

// Phases of the calls that are compared, and the note on a statement whose plan differs between them.
const (
	PhaseBefore     = "before"
	PhaseAfter      = "after"
	NotePlanChanged = "plan changed"
)

// judgedStatement is a statement of the load with its finding.
type judgedStatement struct {
	finding
	comparison *Comparison
	text       string
	query      facts.Query
	primary    *rehearsal.Baseline // nil if the user supplied the statement

	id, calls string // see load.Projection.Identify
}

func (s judgedStatement) String() string {
	return rehearsal.OneLine(s.text) + " " + s.finding.String() + s.calls
}

// dismissal returns a sentence to append to an action, or "" if the statement cannot be dismissed.
func (s judgedStatement) dismissal() string {
	if s.id == "" {
		return ""
	}
	return fmt.Sprintf(" If the statement is no longer used, add %s to %s or to the parameter dismiss.", s.id, dismiss.File)
}

// coverage summarizes the findings on all statements. Its lists begin with those that take the most time.
type coverage struct {
	failed, unjudged   []judgedStatement
	byIndex            map[int]judgedStatement
	judged, total      int
	share              float64 // of the primary's time that was judged; NaN if its load was not used
	unaffectedShare    float64 // of that time, in unjudged statements that the change cannot affect
	replanned, results int
	reshaped           []judgedStatement // have other result columns
	mayBeIncomplete    bool              // the primary may have statements that pg_stat_statements hides
}

func (c coverage) String() string {
	text := fmt.Sprintf("judged %d of %d statements", c.judged, c.total)
	if math.IsNaN(c.share) {
		return text + "; the primary's load was not replayed"
	}
	if c.mayBeIncomplete {
		return text + ", but their query IDs may also stand for others"
	}
	return fmt.Sprintf("%s, %.0f %% of the primary's time", text, math.Floor(100*c.share+1e-9))
}

// reportRuns adds the calls before the change, and the runs of the load, to the report.
func (j *judgment) reportRuns() {
	if len(j.Projection.Statements) == 0 {
		return
	}
	before := &workload.Report{Skipped: j.Skipped}
	for _, i := range slices.Sorted(maps.Keys(j.Before)) {
		before.Statements = append(before.Statements, j.Before[i].Result())
	}
	j.report.Fidelity = j.Projection.Fidelity(before)

	affected := &workload.Report{
		Statements: slices.DeleteFunc(slices.Clone(before.Statements), func(s workload.Result) bool { return j.isUnaffected(s.Index) }),
		Skipped:    slices.DeleteFunc(slices.Clone(j.Skipped), func(s workload.Skipped) bool { return j.isUnaffected(s.Index) }),
	}
	j.replayed = j.Projection.Fidelity(affected)

	runs := map[string]*workload.Report{PhaseBefore: before}
	maps.Copy(runs, j.Runs)
	for _, phase := range []string{PhaseBefore, BaselineRun, MigrationRun, ChangedRun} {
		for _, q := range cmp.Or(runs[phase], &workload.Report{}).Statements {
			if q.Calls+q.Unfinished > 0 {
				j.report.Statements = append(j.report.Statements, j.Projection.Line(phase, q, load.Remarks(q)))
			}
		}
	}
}

// judgeStatements judges every statement, and adds its line to the report.
func (j *judgment) judgeStatements() {
	timeOf := func(i int) float64 {
		if i >= len(j.Projection.Statements) || !j.Projection.Statements[i].Measured {
			return 0
		}
		return max(j.Projection.Statements[i].Time, 1e-12) // if no time is forecast, all count equally
	}
	order := slices.SortedFunc(maps.Keys(j.Compared), func(a, b int) int {
		return cmp.Or(cmp.Compare(timeOf(b), timeOf(a)), a-b)
	})

	sum := coverage{byIndex: map[int]judgedStatement{}, total: len(order) + j.Projection.Textless}
	var unaffected []judgedStatement
	var judgedTime, unaffectedTime float64
	allTime := j.Projection.UnknownTime
	for _, i := range order {
		c := j.Compared[i]
		f := j.judgeStatement(c)
		line := j.lineAfter(c, f, j.influences[i])
		j.report.Statements = append(j.report.Statements, line)

		s := judgedStatement{finding: f, comparison: c, text: line.Text, query: j.queryOf(c), primary: line.Primary}
		s.suspect = s.suspect && j.influences[i] != untouched
		s.id, s.calls = j.Projection.Identify(i)
		sum.byIndex[i] = s
		allTime += timeOf(i)
		if f.verdict == rehearsal.Unknown && j.isUnaffected(i) {
			unaffected = append(unaffected, s)
			unaffectedTime += timeOf(i)
			continue
		}
		if f.verdict == rehearsal.Unknown {
			sum.unjudged = append(sum.unjudged, s)
			continue
		}

		sum.judged++
		judgedTime += timeOf(i)
		if f.verdict == rehearsal.Fail {
			sum.failed = append(sum.failed, s)
		}
		if c.replanned() {
			sum.replanned++
		}
		if c.reshaped() {
			sum.reshaped = append(sum.reshaped, s)
		}
		if c.ResultKnown {
			sum.results++
		}
	}
	sum.share = min(judgedTime/allTime, 1-j.Projection.TextlessShare) // the forecast may predate those statements
	sum.unaffectedShare = unaffectedTime / allTime
	j.unchecked.AddIf(len(sum.unjudged) > 0, "%s that the change can affect, which could not be replayed",
		count(len(sum.unjudged), "statement"))
	sum.unjudged = append(sum.unjudged, unaffected...)
	j.covered = sum
	j.details = append(j.details, j.Projection.Omissions()...)
}

func (j *judgment) lineAfter(c *Comparison, f finding, reached influence) rehearsal.Statement {
	if c.Kind == NotRun {
		return j.Projection.Skipped(PhaseAfter, c.Skipped)
	}
	n := rehearsal.Notes{f.problem}
	n.AddIf(f.verdict == rehearsal.Unknown, "not judged")
	n.AddIf(c.After.Result().Failed() > 0, "SQLSTATE %s", errorCodes(c.After.Result()))
	isDueToChange := reached != untouched || f.verdict != rehearsal.Pass // the load's own writes change plans too
	n.AddIf(c.replanned() && isDueToChange, NotePlanChanged)
	n.AddIf(c.ResultChanged, "result changed")
	n.AddIf(f.verdict == rehearsal.Pass && c.reshaped(), "columns changed")
	return j.Projection.Line(PhaseAfter, c.After.Result(), n)
}

// judgeCoverage objects if too little was judged for a pass.
func (j *judgment) judgeCoverage() {
	covered := j.covered
	o := objection{verdict: rehearsal.Unknown, summary: subjects[j.Kind] + " ran, but could not be judged",
		action: "Check the listed statements by hand, or give runnable ones in the parameter statements."}
	decisive := slices.IndexFunc(covered.unjudged, func(s judgedStatement) bool { return s.primary == nil || s.suspect })

	switch {
	case decisive >= 0:
		o.cause = covered.unjudged[decisive].String()
		o.action = cmp.Or(covered.unjudged[decisive].advice, o.action) + covered.unjudged[decisive].dismissal()
	case j.Projection.Unread > 0:
		o.cause = fmt.Sprintf("the agent could not read the texts of new statements (%d)", j.Projection.Unread)
		o.action = "See foreshadow status for the reason, and run the test again."
	case covered.total == 0 || len(j.Projection.Statements) == 0:
		o.cause = "there was no load to judge it by"
		o.action = "Run the application with pg_stat_statements enabled, or set the parameter statements."
	case covered.share+covered.unaffectedShare < minJudgedShare || covered.judged == 0 && covered.unaffectedShare == 0:
		o.cause = fmt.Sprintf("a pass requires judging %.0f %% of the primary's time", 100*minJudgedShare)
		if len(covered.unjudged) > 0 {
			o.cause += ", but " + covered.unjudged[0].String()
			o.action += covered.unjudged[0].dismissal()
		}
	case j.replayed.InconclusiveReason() != "":
		worst := covered.byIndex[j.replayed.Worst]
		o.cause = j.replayed.InconclusiveReason() + ", above all " + rehearsal.OneLine(worst.text) + worst.calls
		o.action += worst.dismissal()
	}
	if o.cause != "" {
		j.objections = append(j.objections, o)
	}
}

// listStatements adds statements as steps. A tester may not be allowed to read the primary's statements, and sees only
// their commands and tables.
func (j *judgment) listStatements(all []judgedStatement) {
	for _, s := range all[:min(len(all), listedStatements)] {
		text := rehearsal.OneLine(s.text)
		if j.ByTester && s.primary != nil {
			text = s.query.Subject
		}
		j.addCheck(PhaseStatement, text, s.verdict, s.finding.String()+s.calls)
	}
	if more := len(all) - listedStatements; more > 0 {
		j.addCheck(PhaseStatement, fmt.Sprint(more, " more"), all[0].verdict, "see foreshadow.rehearsal_statements")
	}
}

func errorCodes(q workload.Result) string {
	return strings.Join(slices.Sorted(maps.Keys(q.Errors)), ", ")
}

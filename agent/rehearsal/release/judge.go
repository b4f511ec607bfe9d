package release

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/statement"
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

// judgedStatement is a statement of the load with its finding.
type judgedStatement struct {
	finding
	text    string
	primary *rehearsal.Baseline // nil if the user supplied the statement
}

func (s judgedStatement) String() string { return rehearsal.OneLine(s.text) + " " + s.finding.String() }

// coverage summarizes the findings on all statements. Its lists begin with those that take the most time.
type coverage struct {
	failed, unjudged   []judgedStatement
	judged, total      int
	share              float64 // of the primary's time that was judged; NaN if its load was not used
	replanned, results int
	reshaped           int // statements with other result columns
}

func (c coverage) String() string {
	text := fmt.Sprintf("judged %d of %d statements", c.judged, c.total)
	if math.IsNaN(c.share) {
		return text + "; the primary's load was not replayed"
	}
	return fmt.Sprintf("%s, %.0f %% of the primary's time", text, math.Floor(100*c.share+1e-9))
}

// judge completes the report.
func (t *release) judge(ctx context.Context) {
	p := t.report
	t.judgeLocks()
	t.reportRuns()
	covered := t.judgeStatements()

	p.Verdict, p.Reason = t.verdict(covered)
	n := rehearsal.Notes{p.Reason}
	n.AddIf(len(t.compared) > 0, "%s", covered)
	n = append(n, t.summary...)
	if p.Verdict == rehearsal.Pass {
		n.AddIf(t.needsLockTimeout(), "long transactions were not tested, so set lock_timeout")
		n.AddIf(covered.reshaped > 0, "result columns changed, so clients must prepare their statements again")
	}
	n.AddIf(t.script == nil && len(t.compared) > 0, "statements with a changed plan: %d; with compared results: %d of %d",
		covered.replanned, covered.results, covered.total)
	n.AddIf(p.Needs != nil && (p.Needs.DiskPeak >= notableDisk || p.Needs.ReplicaLag >= 1), "%s", p.Needs)
	p.Reason = n.String()

	for i, problem := range t.blocks {
		p.Steps[i].Detail = rehearsal.Notes{p.Steps[i].Detail, problem}.String()
	}
	t.addAdvice(ctx, covered)
	t.listStatements(covered.failed)
	t.listStatements(covered.unjudged)
	if t.projection.Textless > 0 {
		t.listRemainder(t.projection.Textless, rehearsal.Unknown, "the agent has not read their texts; see foreshadow status")
	}
}

// reportRuns adds the calls before the change, and the runs of the load, to the report.
func (t *release) reportRuns() {
	if t.replay == nil {
		return
	}
	before := &workload.Report{Skipped: t.replay.Skipped()}
	for _, i := range slices.Sorted(maps.Keys(t.before)) {
		before.Statements = append(before.Statements, t.before[i].Result())
	}
	t.runs["before"], t.report.Fidelity = before, t.projection.Fidelity(before)

	for _, phase := range []string{"before", "baseline", "during", "load"} {
		for _, q := range cmp.Or(t.runs[phase], &workload.Report{}).Statements {
			if q.Calls+q.Unfinished > 0 {
				t.report.Statements = append(t.report.Statements, t.projection.Line(phase, q, load.Remarks(q)))
			}
		}
	}
}

// judgeStatements judges every statement, and adds its line to the report.
func (t *release) judgeStatements() coverage {
	timeOf := func(i int) float64 {
		if i >= len(t.projection.Statements) || !t.projection.Statements[i].Measured {
			return 0
		}
		return max(t.projection.Statements[i].Time, 1e-12) // if no time is forecast, all count equally
	}
	order := slices.SortedFunc(maps.Keys(t.compared), func(a, b int) int {
		return cmp.Or(cmp.Compare(timeOf(b), timeOf(a)), a-b)
	})

	sum := coverage{total: len(order) + t.projection.Textless}
	judgedTime, allTime := 0.0, t.projection.UnknownTime
	for _, i := range order {
		c := t.compared[i]
		f := t.judgeStatement(c)
		line := t.lineAfter(c, f)
		t.report.Statements = append(t.report.Statements, line)

		s := judgedStatement{f, line.Text, line.Primary}
		allTime += timeOf(i)
		if f.verdict == rehearsal.Unknown {
			sum.unjudged = append(sum.unjudged, s)
			continue
		}
		sum.judged, judgedTime = sum.judged+1, judgedTime+timeOf(i)
		if f.verdict == rehearsal.Fail {
			sum.failed = append(sum.failed, s)
		}
		if c.replanned() {
			sum.replanned++
		}
		if c.reshaped() {
			sum.reshaped++
		}
		if c.resultKnown {
			sum.results++
		}
	}
	sum.share = min(judgedTime/allTime, 1-t.projection.TextlessShare) // the forecast may predate those statements
	return sum
}

func (t *release) lineAfter(c *comparison, f finding) rehearsal.Statement {
	if c.skipped != nil {
		return t.projection.Skipped("after", *c.skipped)
	}
	n := rehearsal.Notes{f.problem}
	n.AddIf(f.verdict == rehearsal.Unknown, "not judged")
	n.AddIf(c.after.Result().Failed() > 0, "SQLSTATE %s", errorCodes(c.after.Result()))
	n.AddIf(c.replanned(), "plan changed")
	n.AddIf(c.resultChanged, "result changed")
	n.AddIf(f.verdict == rehearsal.Pass && c.reshaped(), "columns changed")
	return t.projection.Line("after", c.after.Result(), n)
}

func (t *release) verdict(covered coverage) (verdict, reason string) {
	if t.refused != nil {
		s := t.report.Steps[t.refusedStep]
		if why := environmentCause(t.refused, t.Role); why != "" {
			return rehearsal.Unknown, fmt.Sprintf("%s: %s; %s", rehearsal.OneLine(s.Text), s.Detail, why)
		}
		return rehearsal.Fail, fmt.Sprintf("%s: %s", rehearsal.OneLine(s.Text), s.Detail)
	}

	if i := t.decisiveStep(rehearsal.Fail); i >= 0 {
		return rehearsal.Fail, t.describeStep(i)
	}
	if n := len(covered.failed); n > 0 {
		reason := rehearsal.Notes{covered.failed[0].String()}
		reason.AddIf(n > 1, "%d statements are affected", n)
		return rehearsal.Fail, reason.String()
	}

	if i := t.decisiveStep(rehearsal.Unknown); i >= 0 {
		return rehearsal.Unknown, t.describeStep(i)
	}
	if gap := t.describeGap(covered); gap != "" {
		return rehearsal.Unknown, t.subject + " ran, but " + gap
	}
	if t.script == nil {
		return rehearsal.Pass, "no query got slower, failed or returned other rows"
	}
	return rehearsal.Pass, "no lock blocks the load for more than " + units.Duration(t.options.maxBlock) +
		", and no query got slower or failed"
}

// decisiveStep returns the first check or blocking step with a verdict, or -1. Errors that were retried do not count.
func (t *release) decisiveStep(verdict string) int {
	for i, s := range t.report.Steps {
		if s.Verdict == verdict && (t.blocks[i] != "" || s.LongestBlock < 0) {
			return i
		}
	}
	return -1
}

func (t *release) describeStep(i int) string {
	s := t.report.Steps[i]
	if problem := t.blocks[i]; problem != "" {
		return rehearsal.OneLine(s.Text) + " " + problem
	}
	if t.script != nil {
		return s.Detail
	}
	return strings.Join(strings.Fields(fmt.Sprintf("%s: %.600s", strings.TrimSpace(s.Phase+" "+s.Text), s.Detail)), " ")
}

// describeGap returns why too little was judged for a pass, or "".
func (t *release) describeGap(covered coverage) string {
	for _, s := range covered.unjudged {
		if s.primary == nil || s.suspect {
			return s.String()
		}
	}
	switch {
	case covered.total == 0 || t.replay == nil:
		return "there was no load to judge it by"
	case covered.share < minJudgedShare || covered.judged == 0:
		return fmt.Sprintf("a pass requires judging %.0f %% of the primary's time", 100*minJudgedShare)
	}
	return t.report.Fidelity.InconclusiveReason()
}

// addAdvice adds the safer way to write a migration that has failed the test.
func (t *release) addAdvice(ctx context.Context, covered coverage) {
	advice := rehearsal.NewCheck(PhaseAdvice, "", "")
	switch i := t.decisiveStep(rehearsal.Fail); {
	case t.script == nil || t.refused != nil:
	case t.blocks[i] != "":
		advice.Detail, advice.Text = t.adviseOnBlock(ctx, i)
	case len(covered.failed) > 0:
		advice.Detail = covered.failed[0].advice
	}
	if advice.Detail != "" {
		t.report.Steps = append(t.report.Steps, advice)
	}
}

// listStatements adds statements as steps. A tester may not be allowed to read the primary's statements, and sees only
// their commands and tables.
func (t *release) listStatements(all []judgedStatement) {
	for _, s := range all[:min(len(all), listedStatements)] {
		step := rehearsal.NewCheck(PhaseStatement, s.verdict, s.finding.String())
		step.Text = rehearsal.OneLine(s.text)
		if t.Tester != (rehearsal.Tester{}) && s.primary != nil {
			parsed, _ := statement.Parse(s.text)
			step.Text = cmp.Or(parsed.Command, "a statement")
			if len(parsed.Relations) > 0 {
				step.Text += " on " + parsed.Relations[0].Name
			}
		}
		t.report.Steps = append(t.report.Steps, step)
	}
	if more := len(all) - listedStatements; more > 0 {
		t.listRemainder(more, all[0].verdict, "see foreshadow.rehearsal_statements")
	}
}

func (t *release) listRemainder(count int, verdict, detail string) {
	step := rehearsal.NewCheck(PhaseStatement, verdict, detail)
	step.Text = fmt.Sprint(count, " more")
	t.report.Steps = append(t.report.Steps, step)
}

func errorCodes(q workload.Result) string {
	return strings.Join(slices.Sorted(maps.Keys(q.Errors)), ", ")
}

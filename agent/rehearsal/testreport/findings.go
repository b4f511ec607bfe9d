package testreport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// listedCauses is the number of causes that a note names. The agent lists the others among the remarks.
const listedCauses = 3

// standbysLabel is the label of the note that comes first, because it questions the pass as a whole.
const standbysLabel = "Standbys"

// note is a line below the verdict, with the findings of one kind that do not prevent a pass.
type note struct{ Label, Text string }

// explain fills in the parts of the reason.
func (r *Report) explain() {
	if len(r.Findings) == 0 {
		r.splitReason()
		return
	}

	decisive := r.Findings[0]
	r.Summary = decisive.Summary
	r.Cause = withPeriod(value(decisive.Cause))
	r.Next = value(decisive.Next)

	var caveats []string
	for _, n := range r.Notes() {
		caveats = append(caveats, n.Label+": "+n.Text)
	}
	r.Caveats = strings.Join(caveats, " ")
}

// Check returns the name of the check that has decided the verdict, or "".
func (r *Report) Check() string {
	if len(r.Findings) == 0 {
		return ""
	}
	return value(r.Findings[0].Check)
}

// VerdictLine returns the verdict, its summary and the name of its check.
func (r *Report) VerdictLine() string {
	line := r.Verdict + ": " + r.Summary
	if check := r.Check(); check != "" {
		line += " [" + check + "]"
	}
	return line
}

// Notes returns what a pass has changed, relied on, not checked or warned about, and any estimate for the full size.
func (r *Report) Notes() (notes []note) {
	if len(r.Findings) == 0 {
		return nil
	}

	causes := map[string][]string{} // by summary
	isPass := r.Check() == ""
	for _, f := range r.Findings[1:] {
		if cause := value(f.Cause); isPass && !slices.Contains(causes[f.Summary], cause) {
			causes[f.Summary] = append(causes[f.Summary], cause)
		}
	}
	summaries := slices.Sorted(maps.Keys(causes))
	if i := slices.Index(summaries, standbysLabel); i > 0 {
		summaries = slices.Insert(slices.Delete(summaries, i, i+1), 0, standbysLabel)
	}
	for _, summary := range summaries {
		listed := causes[summary]
		if more := len(listed) - listedCauses; more > 0 {
			listed = append(listed[:listedCauses], fmt.Sprint(more, " more, which are listed below"))
		}
		notes = append(notes, note{summary, withPeriod(strings.Join(listed, "; "))})
	}

	for _, s := range r.stepsOf(phaseFullSize) {
		notes = append(notes, note{"Full size", withPeriod(value(s.Detail))})
	}
	return notes
}

// stepAtFault returns the step that the decisive finding names, or nil.
func (r *Report) stepAtFault() *Step {
	if len(r.Findings) == 0 {
		return cmp.Or(r.citedStep(), r.blamedStep())
	}
	if step := int(value(r.Findings[0].Step)); step > 0 && step <= len(r.Steps) {
		return &r.Steps[step-1]
	}
	return nil
}

// isAboutLoadStatement reports whether the verdict is due to statements of the application that were not judged.
func (r *Report) isAboutLoadStatement() bool {
	if len(r.Findings) == 0 {
		return r.citesLoadStatement()
	}
	return r.Check() == checkUnjudged && len(r.stepsOf(phaseStatement)) > 0
}

// AddResult puts the result of the client's own check before that of the agent. Its verdict replaces only a pass.
func (r *Report) AddResult(verdict, summary string) {
	if r.Verdict == Pass {
		r.Verdict = verdict
	}
	r.Reason = summary + "; " + r.Reason
	if len(r.Findings) > 0 {
		r.Findings[0].Verdict = r.Verdict
		r.Findings[0].Summary = summary + "; " + r.Findings[0].Summary
	}
}

func withPeriod(text string) string {
	if text == "" {
		return ""
	}
	return strings.TrimSuffix(text, ".") + "."
}

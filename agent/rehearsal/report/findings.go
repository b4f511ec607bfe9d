package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Finding is something that a check has found.
type Finding struct {
	Check   string `json:"check,omitempty"` // empty for the finding that sums up a pass
	Verdict string `json:"verdict"`         // Pass for a note

	Step     int   `json:"step,omitempty"`     // the position of the step at fault in Report.Steps, from 1; 0 if none is known
	Suspects []int `json:"suspects,omitempty"` // without Step, the positions of the steps of which one is at fault
	Blocks   bool  `json:"blocks,omitempty"`   // the same result could be reached without this harm, in other steps

	// Names has the unqualified names of the objects concerned, the most specific last. They select the part of a step to show.
	Names []string `json:"names,omitempty"`

	Summary   string `json:"summary"`             // one short clause, such as "the migration loses data", or a note's label
	Cause     string `json:"cause,omitempty"`     // a clause that names the step, statement or object
	Statement string `json:"statement,omitempty"` // the application's whole statement, if Cause shortens it
	Next      string `json:"next,omitempty"`      // whole sentences that say what to do
	Dismissal string `json:"dismissal,omitempty"` // the identifier that accepts the finding
}

// PreventsPass reports whether a finding is a harm or a doubt, rather than a note.
func (f Finding) PreventsPass() bool { return f.Verdict == Fail || f.Verdict == Unknown }

// IsAboutSecondRun reports whether a finding says that an interrupted migration needs repair, or that this is unknown.
func (f Finding) IsAboutSecondRun() bool { return f.Check == SecondRunCheck }

// String returns the finding as the reason of a verdict.
func (f Finding) String() string {
	text := withPeriod(f.Summary)
	if f.Cause != "" {
		text += " Cause: " + withPeriod(f.Cause)
	}
	if f.Next != "" {
		text += " Next: " + f.Next
	}
	return text
}

// CauseAbout returns a cause whose subject is a statement.
func CauseAbout(statement, predicate string) string { return OneLine(statement) + " " + predicate }

// CauseAt returns a cause that gives a statement and a clause about it, such as its error.
func CauseAt(statement, clause string) string { return OneLine(statement) + ": " + clause }

// withoutSubject shortens a result of CauseAbout or CauseAt, for printing it below its step.
func withoutSubject(cause string, s Step) string {
	statement := cmp.Or(s.Text, s.Phase)
	if clause, found := strings.CutPrefix(cause, CauseAt(statement, "")); found {
		return clause
	}
	if predicate, found := strings.CutPrefix(cause, CauseAbout(statement, "")); found {
		return "it " + predicate
	}
	return cause
}

// Advice says how to avoid the harm of one finding.
type Advice struct {
	Finding int    `json:"finding,omitempty"` // an index in Report.Findings
	Text    string `json:"text"`
	Script  string `json:"script,omitempty"` // safer statements, to which Text refers
}

// PhaseRollback begins the phase of each step of a down migration.
const PhaseRollback = "rollback"

// SecondRunCheck names the check that runs an interrupted migration again.
const SecondRunCheck = "second-run"

// Labels of the findings that do not prevent a pass.
const (
	NoteStandbys   = "Standbys" // only stored reports have it
	NoteChecked    = "Checked"
	NoteChanged    = "Changed"
	NoteEvidence   = "Evidence"
	NoteStatistics = "Statistics"
	NoteDump       = "Dump"
	NoteNotChecked = "Not checked"
	NoteWarning    = "Warning"
)

// noteLabels has the order in which notes are shown. An unread standby questions a pass as a whole.
var noteLabels = []string{NoteStandbys, NoteChecked, NoteChanged, NoteEvidence, NoteStatistics, NoteDump, NoteNotChecked, NoteWarning}

// listedCauses is the number of causes that a note names, and of further findings that a reason names.
const listedCauses = 3

// note is a line below the verdict.
type note struct{ Label, Text string }

// Explain sets the reason from the findings. The notes that the reason has no room for become remarks.
func (p *Report) Explain() {
	sentences := []string{p.Findings[0].String()}
	if further := p.furtherSummaries(); len(further) > 0 {
		sentences = append(sentences, "Further findings: "+withPeriod(listFirstCauses(further, "%d more")))
	}
	for _, n := range p.notes() {
		sentences = append(sentences, n.Label+": "+n.Text)
	}
	p.Reason = strings.Join(sentences, " ")

	for _, label := range noteLabels {
		causes := p.causesOf(label)
		switch {
		case p.Verdict == Pass:
			causes = causes[min(len(causes), listedCauses):]
		case !slices.Contains([]string{NoteStatistics, NoteDump, NoteWarning}, label): // these matter with any verdict
			continue
		}
		for _, cause := range causes {
			p.AddRemarks(strings.ToLower(label) + ": " + cause)
		}
	}
}

// AddRemarks adds the remarks that the report does not have yet.
func (p *Report) AddRemarks(remarks ...string) {
	for _, remark := range remarks {
		p.Remarks.AddIf(!slices.Contains(p.Remarks, remark), "%s", remark)
	}
}

// furtherSummaries returns the distinct summaries of the harms and doubts, other than that of the first finding.
func (p *Report) furtherSummaries() (summaries Notes) {
	for _, f := range p.Findings[1:] {
		isNew := f.Summary != p.Findings[0].Summary && !slices.Contains(summaries, f.Summary)
		summaries.AddIf(f.PreventsPass() && isNew, "%s", f.Summary)
	}
	return summaries
}

// causesOf returns the distinct causes of the notes with a label.
func (p *Report) causesOf(label string) (causes Notes) {
	for _, f := range p.Findings {
		causes.AddIf(f.Summary == label && !slices.Contains(causes, f.Cause), "%s", f.Cause)
	}
	return causes
}

// notes returns what a pass has changed, relied on, not checked or warned about, and any estimate for the full size.
func (p *Report) notes() (notes []note) {
	for _, label := range noteLabels {
		if causes := p.causesOf(label); len(causes) > 0 && p.Verdict == Pass {
			notes = append(notes, note{label, withPeriod(listFirstCauses(causes, "%d more, which are listed below"))})
		}
	}
	if p.FullSize != nil {
		notes = append(notes, note{"Full size", withPeriod(p.FullSize.Detail)})
	}
	return notes
}

func listFirstCauses(causes Notes, moreFormat string) string {
	if more := len(causes) - listedCauses; more > 0 {
		causes = append(slices.Clone(causes[:listedCauses]), fmt.Sprintf(moreFormat, more))
	}
	return causes.String()
}

// AddCheck adds a check that the client has made itself, and puts its summary before that of the agent.
func (p *Report) AddCheck(c Check) {
	p.Checks = append(p.Checks, c)
	p.Verdict = VerdictOf(p.Checks)
	p.Reason = c.Reason + "; " + p.Reason
	p.Findings[0].Verdict = p.Verdict
	p.Findings[0].Summary = c.Reason + "; " + p.Findings[0].Summary

	line := NewCheck("finding", VerdictOf([]Check{c}), c.Reason)
	line.Kind = FindingLine
	p.Steps = append(p.Steps, line)
}

package rehearsal

import "strings"

// Finding is a result of one of the named checks of a release, settings or upgrade test.
type Finding struct {
	Check   string `json:"check,omitempty"` // empty for the finding that sums up a pass
	Verdict string `json:"verdict"`         // Pass for evidence, a warning, or a check that could not be made
	Step    int    `json:"step,omitempty"`  // the position of the step at fault in Report.Steps, from 1; 0 if none is known

	Summary   string `json:"summary"`             // one short clause, such as "the migration loses data"
	Cause     string `json:"cause,omitempty"`     // a clause that names the step, statement or object
	Next      string `json:"next,omitempty"`      // whole sentences that say what to do
	Dismissal string `json:"dismissal,omitempty"` // the identifier that accepts the finding
}

// String returns the reason of a verdict.
func (f Finding) String() string {
	text := strings.TrimSuffix(f.Summary, ".") + "."
	if f.Cause != "" {
		text += " Cause: " + strings.TrimSuffix(f.Cause, ".") + "."
	}
	if f.Next != "" {
		text += " Next: " + f.Next
	}
	return text
}

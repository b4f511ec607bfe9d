package report

import (
	"fmt"
	"strings"

	"foreshadow/agent/rehearsal/migrations"
)

// Files holds what the client adds to a report. Only it knows the files of a migration.
type Files struct {
	Tool        string
	Skipped     []migrations.Skipped
	Assumptions []string // clauses that must hold for the verdict to apply

	ErrorAt Step // has the file and the line of a syntax error that prevented the test

	SaferMigration *SaferMigration
}

// SaferMigration is the rewrite of a whole migration.
type SaferMigration struct {
	Draft     []migrations.File `json:"-"`     // untested, and so never shown
	Files     []migrations.File `json:"files"` // the draft, once it has passed its test
	Usage     string            `json:"usage,omitempty"`
	Remaining []string          `json:"remaining,omitempty"` // as in risk.Rewrite
	Tool      string            `json:"-"`                   // which runs the files
	Proof     *Proof            `json:"proof,omitempty"`     // nil if the draft is untested
}

// Proof is the result of a test of a SaferMigration.
type Proof struct {
	Directory string `json:"directory"`
	Rehearsal int64  `json:"rehearsal,omitempty"`
	Verdict   string `json:"verdict"`
	Reason    string `json:"reason"`
	Problem   string `json:"-"`                  // the reason without the next step
	Obstacle  string `json:"obstacle,omitempty"` // why the files are not offered

	IsEqual     *bool    `json:"equal"` // nil if the final states were not compared
	Differences []string `json:"differences,omitempty"`
	Counted     []string `json:"counted,omitempty"` // random values, of which only the number was compared
}

// HasDraft reports whether a migration was rewritten. s may be nil.
func (s *SaferMigration) HasDraft() bool { return s != nil && len(s.Draft) > 0 }

func (s *SaferMigration) hasFiles() bool { return s != nil && len(s.Files) > 0 }

func (s Step) hasPrintableFile() bool { return s.File != "" && migrations.IsPrintable(s.File) }

// notes says what still blocks, and what the test of the files has shown. s may be nil.
func (s *SaferMigration) notes() (notes []note) {
	if s == nil {
		return nil
	}
	if p := s.Proof; p != nil && p.Obstacle != "" {
		notes = append(notes, note{"Safer migration", "no files were written, because " + withPeriod(p.Obstacle)})
	} else if p != nil {
		notes = append(notes, note{"Safer migration", p.describeVerdict()}, note{"Its result", p.describeResult()})
	}
	for _, remaining := range s.Remaining {
		reason, steps, _ := strings.Cut(remaining, "\n")
		notes = append(notes, note{"Not rewritten", withPeriod(reason)})
		for line := range strings.Lines(steps) {
			if deployment, step, isStep := strings.Cut(strings.TrimPrefix(line, "deployment"), ": "); isStep {
				notes = append(notes, note{"Deployment" + deployment, withPeriod(strings.TrimSpace(step))})
			}
		}
	}
	return notes
}

// action returns the sentences that say how to use the files.
func (s *SaferMigration) action() string {
	if s.Proof.Verdict != Pass {
		return "Review the files in " + s.Proof.Directory + " before you use them. " + s.Usage
	}
	return "Use the files in " + s.Proof.Directory + ". " + s.Usage
}

func (p *Proof) describeVerdict() string {
	switch p.Verdict {
	case Pass:
		return fmt.Sprintf("the files in %s passed the same test.", p.Directory)
	case Fail:
		return fmt.Sprintf("the files in %s failed the same test: %s", p.Directory, withPeriod(p.Problem))
	}
	return fmt.Sprintf("the test of the files in %s was inconclusive: %s", p.Directory, withPeriod(p.Problem))
}

func (p *Proof) describeResult() string {
	text := "the final catalog and rows equal those of the original, also if the deployment is interrupted and run again, " +
		"apart from the order of columns, current times and the load's own writes."
	if len(p.Counted) > 0 {
		text += " Generated values were only counted in: " + ListFirstNames(p.Counted) + "."
	}
	return text
}

// maxDifferences is the number of differences that a report names. JSON lists all.
const maxDifferences = 5

// ListFirstNames joins some names, and says how many it has left out.
func ListFirstNames(names []string) string {
	if omitted := len(names) - maxDifferences; omitted > 1 {
		return fmt.Sprintf("%s, and %d more, which --format json lists", strings.Join(names[:maxDifferences], ", "), omitted)
	}
	return strings.Join(names, ", ")
}

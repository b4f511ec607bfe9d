package client

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
	"foreshadow/sql/online"
	"foreshadow/sql/units"
)

// longestSteps is the number of steps that a report shows in addition to those with a finding.
const longestSteps = 8

// notableMilliseconds is the duration from which a query without a lock is worth showing.
const notableMilliseconds = 100

// maxInlineLines limits the script that precedes the steps. A longer one would hide them.
const maxInlineLines = 8

// maxNameLength is the length to which the agent shortens statements in a reason.
const maxNameLength = 160

// IsLong reports whether the step's script is folded, or belongs at the end of the report.
func (s releaseStep) IsLong() bool { return strings.Count(value(s.Statement), "\n") >= maxInlineLines }

// Name returns the step's shortened statement, or else its phase.
func (s releaseStep) Name() string {
	return cmp.Or(lexer.Fold(value(s.Statement), maxNameLength), s.Phase)
}

// isOfChange reports whether a step belongs to the tested change, rather than to the explanation of the verdict.
func (s releaseStep) isOfChange() bool {
	return !slices.Contains([]string{phaseAdvice, phaseStatement, phaseQuery, phaseDetail}, s.Phase)
}

func (s releaseStep) isSetting() bool { return strings.HasPrefix(strings.ToUpper(s.Name()), "SET ") }

// Measurements describes how long a step took, and what it has locked and written.
func (s releaseStep) Measurements() string {
	var parts []string
	if s.Duration != nil {
		parts = append(parts, "took "+units.Milliseconds(*s.Duration))
	}
	if s.Lock != nil {
		parts = append(parts, fmt.Sprintf("held %s for %s", *s.Lock, units.Milliseconds(value(s.Held))))
	}
	if value(s.Blocked) > 0 {
		parts = append(parts, fmt.Sprintf("blocked %d calls, the longest for %s", *s.Blocked, units.Milliseconds(value(s.LongestBlock))))
	}
	if value(s.Rewritten) > 0 {
		parts = append(parts, "rewrote "+units.Size(*s.Rewritten))
	}
	return strings.Join(parts, "; ")
}

// Line returns a text after a prefix. In a terminal, it continues on indented lines.
func (r *releaseReport) Line(prefix, text string) string {
	if r.width == 0 {
		return prefix + text
	}
	indentation := strings.TrimSuffix(prefix, strings.TrimLeft(prefix, " "))
	return strings.TrimPrefix(online.Wrap(r.width, indentation+"  ", prefix+text), "  ")
}

// Advice returns the safer way to write the migration, if there is one.
func (r *releaseReport) Advice() []releaseStep { return r.stepsOf(phaseAdvice) }

// Findings returns the application's statements that failed or were not judged, except the one in the diagnosis.
func (r *releaseReport) Findings() []releaseStep {
	return slices.DeleteFunc(r.stepsOf(phaseStatement), r.isExplained)
}

// Details returns the remarks that do not affect the verdict.
func (r *releaseReport) Details() []releaseStep { return r.stepsOf(phaseDetail) }

// Safer returns the advice that the verdict does not already give.
func (r *releaseReport) Safer() []releaseStep {
	return slices.DeleteFunc(r.Advice(), func(s releaseStep) bool { return strings.Contains(r.Reason, value(s.Detail)) })
}

func (r *releaseReport) stepsOf(phase string) []releaseStep {
	return slices.DeleteFunc(slices.Clone(r.Steps), func(s releaseStep) bool { return s.Phase != phase })
}

// OtherSteps returns MainSteps without those that the diagnosis explains.
func (r *releaseReport) OtherSteps() []releaseStep {
	return slices.DeleteFunc(r.MainSteps(), r.isExplained)
}

// OtherFindings returns the number of OtherSteps that have not passed.
func (r *releaseReport) OtherFindings() int {
	return len(slices.DeleteFunc(r.OtherSteps(), func(s releaseStep) bool { return s.Verdict == nil || *s.Verdict == verdictPass }))
}

func (r *releaseReport) stepsOfChange() []releaseStep {
	return slices.DeleteFunc(slices.Clone(r.Steps), func(s releaseStep) bool { return !s.isOfChange() })
}

// MainSteps returns the steps of the change that have a finding, and the longest ones, preferring those with a lock.
func (r *releaseReport) MainSteps() []releaseStep {
	steps := r.stepsOfChange()
	if slices.ContainsFunc(steps, func(s releaseStep) bool { return s.Lock != nil }) { // omits a tool's catalog queries
		steps = slices.DeleteFunc(steps, func(s releaseStep) bool {
			isQuery := strings.HasPrefix(strings.ToUpper(s.Name()), "SELECT") || strings.HasPrefix(strings.ToUpper(s.Name()), "SHOW")
			return isQuery && s.Lock == nil && s.Verdict == nil && value(s.Duration) < notableMilliseconds
		})
	}
	longest := slices.SortedStableFunc(slices.Values(steps), func(a, b releaseStep) int {
		return cmp.Or(cmp.Compare(value(b.Held), value(a.Held)), cmp.Compare(value(b.Duration), value(a.Duration)))
	})[:min(len(steps), longestSteps)]

	return slices.DeleteFunc(steps, func(s releaseStep) bool {
		hasFinding := s.Verdict != nil || s.Detail != nil && r.Kind != kindRelease
		return !hasFinding && !slices.Contains(longest, s)
	})
}

// OmittedSteps returns the number of steps that MainSteps leaves out.
func (r *releaseReport) OmittedSteps() int { return len(r.stepsOfChange()) - len(r.MainSteps()) }

// junitSuite holds the test cases of the steps. The counts include the verdict.
type junitSuite struct {
	Tests, Failures int
	Cases           []junitCase
}

type junitCase struct {
	releaseStep
	UniqueName string // CI systems merge cases that have the same name
}

// Suite returns the report as a JUnit test suite.
func (r *releaseReport) Suite() junitSuite {
	suite, taken := junitSuite{Tests: 1}, map[string]bool{"verdict": true}
	if r.Verdict == verdictFail {
		suite.Failures++
	}

	for _, s := range r.Steps {
		if s.Phase == phaseAdvice || s.Phase == phaseDetail {
			continue
		}
		name := s.Name()
		for n, base := 2, name; taken[name]; n++ {
			name = fmt.Sprintf("%s (%d)", base, n)
		}
		taken[name] = true
		suite.Tests, suite.Cases = suite.Tests+1, append(suite.Cases, junitCase{s, name})
		if value(s.Verdict) == verdictFail {
			suite.Failures++
		}
	}
	return suite
}

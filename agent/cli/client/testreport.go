package client

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

// longestSteps is the number of steps that a report shows in addition to those with a finding.
const longestSteps = 8

// notableMilliseconds is the duration from which a query without a lock is worth showing.
const notableMilliseconds = 100

// maxInlineLines limits the advice that precedes the steps. A longer script would hide them.
const maxInlineLines = 20

// IsLong reports whether the step's script belongs at the end of the report.
func (s releaseStep) IsLong() bool { return strings.Count(value(s.Statement), "\n") >= maxInlineLines }

// Name returns the step's shortened statement, or else its phase.
func (s releaseStep) Name() string { return cmp.Or(lexer.Fold(value(s.Statement), 160), s.Phase) }

// Advice returns the safer way to write the migration, if there is one.
func (r *releaseReport) Advice() []releaseStep { return r.stepsOf(phaseAdvice) }

// Findings returns the application's statements that failed or were not judged.
func (r *releaseReport) Findings() []releaseStep { return r.stepsOf(phaseStatement) }

// Details returns the remarks that do not affect the verdict.
func (r *releaseReport) Details() []releaseStep { return r.stepsOf(phaseDetail) }

// Safer returns the advice that the verdict does not already give.
func (r *releaseReport) Safer() []releaseStep {
	return slices.DeleteFunc(r.Advice(), func(s releaseStep) bool { return strings.Contains(r.Reason, value(s.Detail)) })
}

func (r *releaseReport) stepsOf(phase string) []releaseStep {
	return slices.DeleteFunc(slices.Clone(r.Steps), func(s releaseStep) bool { return s.Phase != phase })
}

// MainSteps returns the steps of the change that have a finding, and the longest ones, preferring those with a lock.
func (r *releaseReport) MainSteps() []releaseStep {
	steps := slices.DeleteFunc(slices.Clone(r.Steps), func(s releaseStep) bool {
		return s.Phase == phaseAdvice || s.Phase == phaseStatement || s.Phase == phaseQuery || s.Phase == phaseDetail
	})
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
func (r *releaseReport) OmittedSteps() int {
	return len(r.Steps) - len(r.Advice()) - len(r.Findings()) - len(r.NewStatements()) - len(r.Details()) - len(r.MainSteps())
}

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

package rehearsal

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/sql/lexer"
)

// PhaseDetail is the phase of the remarks that follow a verdict without affecting it.
const PhaseDetail = "detail"

// Details returns the remarks that follow the verdict.
func (p *Report) Details() (details Notes) {
	for _, s := range p.Steps {
		details.AddIf(s.Phase == PhaseDetail, "%s", s.Detail)
	}
	return details
}

// NewStep returns a report line that has only a duration. A negative duration means none.
func NewStep(name string, took time.Duration) Step {
	s := Step{Phase: name, Duration: -1, Waited: -1, Held: -1, Blocked: -1, LongestBlock: -1, Rewritten: -1, WAL: -1}
	if took >= 0 {
		s.Duration = float64(took) / float64(time.Millisecond)
	}
	return s
}

// NewCheck returns a report line with a verdict and no duration.
func NewCheck(name, verdict, detail string) Step {
	s := NewStep(name, -1)
	s.Verdict, s.Detail = verdict, detail
	return s
}

// Notes holds the remarks of one line of a report.
type Notes []string

func (n *Notes) AddIf(applies bool, format string, args ...any) {
	if applies {
		*n = append(*n, fmt.Sprintf(format, args...))
	}
}

// String joins the remarks that are not empty.
func (n Notes) String() string {
	return strings.Join(slices.DeleteFunc(slices.Clone(n), func(s string) bool { return s == "" }), "; ")
}

// Count returns a number with a noun.
func Count[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Milliseconds converts a duration to the unit of reports.
func Milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// OneLine shortens a statement for the reason of a verdict.
func OneLine(text string) string { return lexer.Fold(text, 160) }

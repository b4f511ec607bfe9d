package testreport

import (
	"testing"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/release/judge"
)

func TestValuesEqualThoseOfTheAgent(t *testing.T) {
	t.Parallel()
	for got, want := range map[string]string{
		Pass:           rehearsal.Pass,
		Fail:           rehearsal.Fail,
		Unknown:        rehearsal.Unknown,
		kindRelease:    rehearsal.Release,
		phaseQuery:     judge.PhaseQuery,
		PhaseRepeat:    rehearsal.PhaseRepeat,
		phaseDetail:    rehearsal.PhaseDetail,
		phaseAdvice:    judge.PhaseAdvice,
		phaseStatement: judge.PhaseStatement,
	} {
		if got != want {
			t.Errorf("value = %q, want %q", got, want)
		}
	}
}

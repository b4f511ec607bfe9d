package client

import (
	"testing"

	"foreshadow/agent/predict/findings"
	"foreshadow/agent/predict/report"
)

func TestFixPassesOnlyIfItsFindingDisappears(t *testing.T) {
	t.Parallel()
	found := findings.List{Findings: []findings.Finding{{Object: "t"}}}
	for _, c := range []struct {
		before, after findings.List
		want          string
	}{
		{before: found, want: "pass"},
		{before: found, after: found, want: "fail"},
		{before: found, after: findings.List{Failed: []string{"keys"}}, want: "unknown"},
		{want: "unknown"},
	} {
		if got, reason := judgeFix("t", &report.Report{List: c.before}, &report.Report{List: c.after}); got != c.want {
			t.Errorf("verdict = %s (%s), want %s", got, reason, c.want)
		}
	}
}

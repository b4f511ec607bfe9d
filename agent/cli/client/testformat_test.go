package client

import (
	"regexp"
	"strings"
	"testing"

	"foreshadow/agent/rehearsal/testreport"
)

func TestReportsContainNoCommandsOfTheirTexts(t *testing.T) {
	t.Parallel()
	const text = "::warning::a\n  ::warning::b ##[warning]c"
	command := regexp.MustCompile(`(?m)^\s*::warning|##\[`)
	for _, format := range []string{"text", "json", "markdown", "junit", "html", "annotations"} {
		r := &testreport.Report{Kind: "release", Verdict: testreport.Fail, Reason: text, Steps: []testreport.Step{
			{Phase: "migration", Statement: new(text), Verdict: new(testreport.Fail), Detail: new(text), File: text},
			{Phase: "advice", Statement: new(text), Detail: new(text)}}}

		var out strings.Builder
		if err := printReport(r, &out, format); err != nil || command.MatchString(out.String()) {
			t.Errorf("%s: got error %v and %s, want no command", format, err, &out)
		}
		if format == "annotations" && !strings.HasPrefix(out.String(), "::error ") {
			t.Errorf("annotations = %q, want a command for the verdict", &out)
		}
	}
}

package client

import (
	"strings"
	"testing"
)

func TestMarkdownShowsTheFixOfANewStatementAsCode(t *testing.T) {
	t.Parallel()
	step := releaseStep{Phase: phaseQuery, Statement: new("TABLE a_b"), Verdict: new("fail"),
		Detail: new("it scans a_b\nfix: CREATE INDEX ON a_b (c_d);")}
	report := releaseReport{Verdict: "fail", Steps: []releaseStep{step}}

	var out strings.Builder
	if err := report.print(&out, "markdown"); err != nil {
		t.Fatal(err)
	}
	if want := "- it scans a\\_b\n- fix: `CREATE INDEX ON a_b (c_d);`\n"; !strings.Contains(out.String(), want) {
		t.Errorf("report = %q, want it to contain %q", &out, want)
	}
}

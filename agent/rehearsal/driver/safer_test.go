package driver

import (
	"strings"
	"testing"

	"foreshadow/agent/rehearsal/report"
)

type finalState = map[string]report.Digests

// rewrittenReport has advice on one statement, and a rewrite of the whole migration.
func rewrittenReport(t *testing.T, state finalState) *report.Report {
	t.Helper()
	r := &report.Report{Kind: report.Release, Verdict: report.Fail,
		Findings: []report.Finding{{Verdict: report.Fail, Summary: "it blocks", Blocks: true}},
		Advice:   &report.Advice{Text: "Use these:", Script: strings.Repeat("CALL b;\n", 500)},
		Unstored: report.Unstored{Rewrite: []string{strings.Repeat("CALL c;\n", 30)}, FinalState: state}}
	addPlan(r, readPlan(t, Migrations{Tool: "plain"}, map[string]string{"1.sql": "DROP TABLE a"}))
	return r
}

func TestUntestedRewriteIsNotShown(t *testing.T) {
	t.Parallel()
	r := rewrittenReport(t, nil)
	for _, format := range []string{"text", "markdown", "json"} {
		got := printed(t, r, format)
		namesFlag := strings.Contains(got, "give --write-safer DIR") || format == "json"
		if strings.Contains(got, "CALL c") || !strings.Contains(got, "CALL b") || !namesFlag {
			t.Errorf("%s = %s\nwant the advice on one statement, and the flag that tests the rewrite", format, got)
		}
	}
}

func TestFilesAreOfferedOnlyIfTheyReachTheSameResult(t *testing.T) {
	t.Parallel()
	stateWith := func(index, valuesOfA, valuesOfB string) finalState {
		return finalState{index: {Shape: "1"}, "values of t.a": {Column: "t.a", Shape: "2", Values: valuesOfA},
			"values of t.b": {Column: "t.b", Shape: "4", Values: valuesOfB}}
	}
	equal := report.Unstored{FinalState: stateWith("index i", "3", "5")}
	with := func(verdict string, f report.Finding) report.Report {
		return report.Report{Verdict: verdict, Findings: []report.Finding{f}, Unstored: equal}
	}
	const withheld = "no files were written, because "
	for name, c := range map[string]struct {
		second report.Report
		want   []string
	}{
		"equal": {report.Report{Verdict: report.Pass, Unstored: equal},
			[]string{"passed the same test", "equal those of the original", "only counted in: t.b.", "Use the files in out."}},
		"still blocking": {with(report.Fail, report.Finding{Verdict: report.Fail, Summary: "it blocks", Blocks: true}),
			[]string{"failed the same test: it blocks.", "Review the files in out"}},
		"other values": {report.Report{Verdict: report.Pass, Unstored: report.Unstored{FinalState: stateWith("index k", "9", "")}},
			[]string{withheld + "their result differs from that of the original in index i, index k, values of t.a."}},
		"new harm": {with(report.Fail, report.Finding{Check: "interruption", Verdict: report.Fail, Summary: "it harms"}),
			[]string{withheld + "they failed the same test: it harms."}},
		"needs repair": {with(report.Pass, report.Finding{Check: report.SecondRunCheck, Verdict: report.Pass,
			Summary: report.NoteWarning, Cause: "a second run fails"}), []string{withheld + "a second run fails."}},
		"error": {report.Report{Verdict: report.Unknown, Reason: "it was canceled"},
			[]string{withheld + "their test was inconclusive: it was canceled."}},
	} {
		r := rewrittenReport(t, stateWith("index i", "3", ""))
		junit := printed(t, r, "junit")
		safer := r.Files.SaferMigration
		if safer.Proof = newProof("out", r, &c.second); safer.Proof.Obstacle == "" {
			safer.Files = safer.Draft
		}

		got := printed(t, r, "text")
		for _, want := range c.want {
			if !strings.Contains(got, want) || !strings.HasPrefix(got, "fail: ") {
				t.Errorf("%s: report = %s\nwant the original verdict and %q", name, got, want)
			}
		}
		if after := printed(t, r, "junit"); after != junit {
			t.Errorf("%s: JUnit = %s\nwant it unchanged: %s", name, after, junit)
		}
	}
}

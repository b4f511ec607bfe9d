package testreport

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// reportWithFindings blames the second of two equal steps. Its reason cannot be divided into parts.
func reportWithFindings(t *testing.T) *Report {
	t.Helper()
	const statement = "TRUNCATE a"
	r := &Report{Kind: kindRelease, Verdict: Fail, Reason: "another wording",
		Findings: []Finding{
			{Check: new("lost-data"), Verdict: Fail, Step: new(int64(2)), Summary: "it loses data",
				Cause: new("9 rows are deleted. Next: none"), Next: new("Keep them.")},
			{Check: new("lock-queue"), Verdict: Pass, Summary: "Not checked", Cause: new("lock queues")},
		},
		Steps: slices.Repeat([]Step{{Phase: phaseMigration, Statement: new(statement)}}, 2)}
	r.locateSteps(readPlan(t, map[string]string{"1.sql": statement + ";\n" + statement}))
	return r
}

func TestEachFormatHasTheDecisiveFindingAndItsCheck(t *testing.T) {
	t.Parallel()
	r := reportWithFindings(t)
	file := r.Steps[1].File
	for format, want := range map[string]string{
		"text": "fail: it loses data [lost-data]\n  --> " + file + ":2\n   | TRUNCATE a\n" +
			"  Cause: 9 rows are deleted. Next: none.\n  Next: Keep them.\n",
		"markdown":    "**fail**: it loses data (`lost-data`)\n",
		"junit":       `<failure message="another wording" type="lost-data">`,
		"annotations": ",line=2,title=fail%3A it loses data [lost-data]::9 rows are deleted. Next: none.%0AKeep them.\n",
	} {
		if got := printed(t, r, format); !strings.Contains(got, want) || strings.Contains(got, "lock queues") {
			t.Errorf("%s = %q, want %q and no note", format, got, want)
		}
	}
	if got, want := pageOf(t, r), "<dt>Check</dt><dd><code>lost-data</code></dd>"; !strings.Contains(got, want) {
		t.Errorf("page = %s, want %s", got, want)
	}
}

func TestJSONHasTheFindings(t *testing.T) {
	t.Parallel()
	var got struct {
		Summary, Cause, Next string
		Findings             []map[string]any
	}
	if err := json.Unmarshal([]byte(printed(t, reportWithFindings(t), "json")), &got); err != nil {
		t.Fatal(err)
	}

	want := map[string]any{"check": "lost-data", "verdict": Fail, "step": 2.0, "summary": "it loses data",
		"cause": "9 rows are deleted. Next: none", "next": "Keep them.", "dismissal": nil}
	if diff := cmp.Diff(want, got.Findings[0]); diff != "" {
		t.Errorf("first finding (-want +got):\n%s", diff)
	}
	if got.Summary != "it loses data" || got.Cause != "9 rows are deleted. Next: none." || got.Next != "Keep them." {
		t.Errorf("report = %+v, want the parts of the first finding", got)
	}
}

func passWithNotes() *Report {
	r := &Report{Kind: kindRelease, Verdict: Pass, Reason: "all is well.",
		Findings: []Finding{{Verdict: Pass, Summary: "all is well"}}}
	for _, n := range []note{{"Warning", "Restart it."}, {"Not checked", "a"}, {"Evidence", "b"}, {"Not checked", "c"},
		{"Not checked", "a"}, {"Changed", "3 rows"}} {
		r.Findings = append(r.Findings, Finding{Check: new("any"), Verdict: Pass, Summary: n.Label, Cause: &n.Text})
	}
	return r
}

func TestPassHasOneLineForEachKindOfFinding(t *testing.T) {
	t.Parallel()
	r := passWithNotes()
	for format, want := range map[string]string{
		"text": "pass: all is well\n  Changed: 3 rows.\n  Evidence: b.\n  Not checked: a; c.\n  Warning: Restart it.\n",
		"markdown": "**pass**: all is well\n\n- **Changed:** 3 rows.\n- **Evidence:** b.\n- **Not checked:** a; c.\n" +
			"- **Warning:** Restart it.\n",
	} {
		if got := printed(t, r, format); got != want {
			t.Errorf("%s = %q, want %q", format, got, want)
		}
	}

	const want = "<dt>Not checked</dt><dd>a; c.</dd>"
	if got := pageOf(t, r); !strings.Contains(got, want) || strings.Count(got, "a; c") != 1 {
		t.Errorf("page = %s, want %s once", got, want)
	}
}

func TestUnreadStandbysStandDirectlyBelowAPass(t *testing.T) {
	t.Parallel()
	r := passWithNotes()
	r.Findings = append(r.Findings, Finding{Check: new("any"), Verdict: Pass, Summary: standbysLabel, Cause: new("one is not read")})

	const want = "pass: all is well\n  Standbys: one is not read.\n  Changed: 3 rows.\n"
	if got := printed(t, r, "text"); !strings.HasPrefix(got, want) {
		t.Errorf("text = %q, want it to begin with %q", got, want)
	}
}

func TestCaveatsNameTheFirstCausesOfEachKind(t *testing.T) {
	t.Parallel()
	r := passWithNotes()
	for _, cause := range []string{"d", "e", "f"} {
		r.Findings = append(r.Findings, Finding{Check: new("any"), Verdict: Pass, Summary: "Not checked", Cause: &cause})
	}
	r.explain()

	const want = "Changed: 3 rows. Evidence: b. Not checked: a; c; d; 2 more, which are listed below. Warning: Restart it."
	if r.Caveats != want {
		t.Errorf("caveats = %q, want %q", r.Caveats, want)
	}
}

func TestEstimateForTheFullSizeStandsBelowAFailure(t *testing.T) {
	t.Parallel()
	r := reportWithFindings(t)
	r.Steps = append(r.Steps, Step{Phase: phaseFullSize, Detail: new("estimated at 2 s")})
	if got, want := printed(t, r, "text"), "\n  Full size: estimated at 2 s.\n  Next: "; !strings.Contains(got, want) {
		t.Errorf("report = %q, want %q", got, want)
	}
}

func TestFindingWithoutAStepPointsToTheOnlyChange(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		check, verdict string
		wantsStep      bool
	}{{"deadlock", Fail, true}, {checkUnjudged, Unknown, true}, {"outdated-instance", Unknown, false}} {
		r := &Report{Kind: kindRelease, Verdict: c.verdict,
			Findings: []Finding{{Check: &c.check, Verdict: c.verdict, Cause: new("it is so")}},
			Steps: []Step{{Phase: phaseMigration, Statement: new("DROP TABLE a")},
				{Phase: phaseStatement, Statement: new("CALL b()"), Verdict: new(Unknown)}}}
		r.explain()
		if got := r.Diagnosis().Step; (got != nil) != c.wantsStep {
			t.Errorf("%s: step = %v, want one: %t", c.check, got, c.wantsStep)
		}
	}
}

func TestResultOfTheClientPrecedesTheSummary(t *testing.T) {
	t.Parallel()
	r := passWithNotes()
	r.AddResult(Unknown, "the fix is unconfirmed")
	const want = "unknown: the fix is unconfirmed; all is well\n  Changed: "
	if got := printed(t, r, "text"); !strings.HasPrefix(got, want) || r.Findings[0].Verdict != Unknown {
		t.Errorf("report = %q with findings %+v, want %q and the same verdict in the first one", got, r.Findings, want)
	}
}

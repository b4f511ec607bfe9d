package testreport

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the expected page")

// reportWithTimeline has the given name wherever a user can choose a text.
func reportWithTimeline(name string) *Report {
	statement, query := "DROP INDEX "+name, "TABLE "+name
	return &Report{Rehearsal: 7, Instance: name, Kind: kindRelease, Verdict: Fail,
		Reason: "the migration blocks the application. Cause: " + statement + " blocks " + name + ". Next: Keep " + name + ".",
		Steps: []Step{
			{Phase: phaseMigration, Statement: &statement, Lock: new("SHARE on " + name), Held: new(1500.0),
				Verdict: new(Fail), Detail: new("blocks " + name), File: name + ".sql", Line: 3},
			{Phase: phaseAdvice, Statement: &statement},
			{Phase: phaseQuery, Statement: &query, Verdict: new(Unknown), Detail: &name},
			{Phase: phaseDetail, Detail: &name},
		},
		Statements: []Statement{
			{Phase: phaseBefore, Statement: &query, Calls: 1, Plan: new("Index Scan on " + name)},
			{Phase: phaseAfter, Statement: &query, Calls: 1, Plan: new("Seq Scan on " + name), Note: new(notePlanChanged)},
		},
		Timeline: []Event{
			{Event: eventLoad, End: 1000, Calls: 9, P50: new(1.0), Max: 10, MaxBlock: new(1000.0)},
			{Event: eventLock, Start: 500, End: 2000, Step: new(int64(1)), Relation: &name, Mode: new("SHARE"), Max: 1500},
			{Event: eventStatement, Start: 500, End: 1000, Step: new(int64(1)), Calls: 4, Max: 100},
			{Event: eventLoad, Start: 1000, End: 2000, Calls: 5, Errors: new(int64(1)), P50: new(100.0), Max: 1500},
		}}
}

func pageOf(t *testing.T, r *Report) string {
	t.Helper()
	text, err := r.HTML()
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestPageShowsDiagnosisTimelineAndPlans(t *testing.T) {
	t.Parallel()
	got := pageOf(t, reportWithTimeline("a"))
	if *rewrite {
		if err := os.WriteFile("testdata/page.html", []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	want, err := os.ReadFile("testdata/page.html")
	if diff := cmp.Diff(string(want), got); err != nil || diff != "" {
		t.Errorf("page (-want +got), error %v:\n%s", err, diff)
	}
}

func TestDocumentEscapesTextsAndLoadsNothing(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	if err := reportWithTimeline(`"'><script src=a>`).WriteHTML(&out, "a > b {}"); err != nil {
		t.Fatal(err)
	}

	if found := regexp.MustCompile(`<script|<link|<img|href=|"'>`).FindString(out.String()); found != "" {
		t.Errorf("document contains %q, want only escaped texts", found)
	}
	if want := "<style>a > b {}</style>"; !strings.Contains(out.String(), want) {
		t.Errorf("document = %s, want %s", &out, want)
	}
}

func TestPlansWithAFindingComeFirst(t *testing.T) {
	t.Parallel()
	r := &Report{}
	addChange := func(query, note string) {
		r.Statements = append(r.Statements,
			Statement{Phase: phaseBefore, Statement: &query, Calls: 1, Plan: new("Index Scan")},
			Statement{Phase: phaseAfter, Statement: &query, Calls: 1, Plan: new("Seq Scan"), Note: &note})
	}
	for i := range maxPlans {
		addChange(fmt.Sprint("SELECT ", i), notePlanChanged)
	}
	addChange("TABLE slow", "is slower; "+notePlanChanged)

	changes, notes := r.planChanges()
	if len(changes) != maxPlans {
		t.Fatalf("plans = %d, want %d", len(changes), maxPlans)
	}
	if got, want := changes[0].Statement, "TABLE slow"; got != want {
		t.Errorf("first plan is of %q, want %q", got, want)
	}
	if diff := cmp.Diff([]string{"Plans omitted: 1. See foreshadow.rehearsal_statements."}, notes); diff != "" {
		t.Errorf("notes (-want +got):\n%s", diff)
	}
}

func TestPageSaysWhatIsNotAvailable(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*Report){
		"No timeline was recorded":        func(r *Report) { r.Timeline = nil },
		"Only migrations and load tests":  func(r *Report) { *r = Report{Kind: "drill"} },
		"No call of the load ran":         func(r *Report) { r.Timeline = r.Timeline[1:3] },
		"Only approvers and the login":    func(r *Report) { r.Reason = "" },
		"holds SHARE on another relation": func(r *Report) { r.Timeline[1].Relation = nil },
		"privileges of pg_read_all_stats": func(r *Report) { r.Statements[1].Plan = nil },
		"has affected no plan":            func(r *Report) { r.Statements[1].Note = nil },
		"did not run before the change":   func(r *Report) { r.Statements = r.Statements[1:] },
		"<dd>no agent</dd>":               func(r *Report) { *r = Report{Verdict: Unknown, Reason: "no agent"} },
	} {
		r := reportWithTimeline("a")
		change(r)
		if got := pageOf(t, r); !strings.Contains(got, want) {
			t.Errorf("page = %s, want %q", got, want)
		}
	}
}

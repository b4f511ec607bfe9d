package rehearsal

import (
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// openStoredReports opens a copy of testdata/reports, which has one report of each version.
func openStoredReports(t *testing.T) *Runner {
	t.Helper()
	now := func() time.Time { return time.Date(2027, 2, 1, 0, 0, 0, 0, time.UTC) }
	r := &Runner{Options: Options{Dir: t.TempDir(), Now: now}}
	if err := os.CopyFS(r.Dir, os.DirFS("testdata/reports")); err != nil {
		t.Fatal(err)
	}
	if err := r.load(); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestReportsOfEachVersionOpenWhole(t *testing.T) {
	t.Parallel()
	r := openStoredReports(t)
	reports := r.Reports()
	if len(reports) != reportVersion {
		t.Fatalf("reports = %+v, want one of each of the %d versions", reports, reportVersion)
	}
	if first := reports[0]; first.Version != 0 || first.Timeline != nil || first.Steps[0].Held != 1500 {
		t.Errorf("first report = %+v, want its step, and neither a version nor a timeline", first)
	}

	for _, p := range reports[1:] {
		stored, err := os.ReadFile(r.path(p.ID))
		if err != nil {
			t.Fatal(err)
		}
		opened, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(fieldsOf(t, stored), fieldsOf(t, opened)); diff != "" {
			t.Errorf("report of version %d (-stored +opened):\n%s", p.Version, diff)
		}
	}
}

func fieldsOf(t *testing.T, text []byte) (fields map[string]any) {
	t.Helper()
	if err := json.Unmarshal(text, &fields); err != nil {
		t.Fatal(err)
	}
	return fields
}

func TestNewReportHasTheCurrentVersion(t *testing.T) {
	t.Parallel()
	r := openStoredReports(t)
	if err := r.Save(&Report{Timeline: NewTimeline([]Event{{Kind: EventLoad, Count: 7}}, time.Second)}); err != nil {
		t.Fatal(err)
	}

	reopened := &Runner{Options: r.Options}
	if err := reopened.load(); err != nil {
		t.Fatal(err)
	}
	if got := reopened.Reports()[reportVersion]; got.Version != 3 || got.Timeline.Events[0].Count != 7 {
		t.Errorf("new report = %+v, want version 3 with its timeline", got)
	}
}

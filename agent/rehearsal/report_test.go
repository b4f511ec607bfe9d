package rehearsal

import (
	"os"
	"testing"
	"time"
)

// unversionedReport is a report as release 0.3.0 stores it.
const unversionedReport = `{"id":1,"kind":"release","instance":"next_quarter","source":"shop","ended_at":"2026-12-30T10:00:00Z",
"verdict":"fail","steps":[{"phase":"migration","lock":"SHARE on public.orders","held":1500}]}`

func TestEarlierReportOpensBesideOneOfTheCurrentVersion(t *testing.T) {
	t.Parallel()
	options := Options{Dir: t.TempDir(), Now: func() time.Time { return time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC) }}
	open := func() *Runner {
		r := &Runner{Options: options}
		if err := r.load(); err != nil {
			t.Fatal(err)
		}
		return r
	}
	if err := os.WriteFile(open().path(1), []byte(unversionedReport), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := open().Save(&Report{Timeline: NewTimeline([]Event{{Kind: EventLoad, Count: 7}}, time.Second)}); err != nil {
		t.Fatal(err)
	}

	reports := open().Reports()
	if len(reports) != 2 {
		t.Fatalf("reports = %+v, want 2", reports)
	}
	if earlier := reports[0]; earlier.Version != 0 || earlier.Timeline != nil || earlier.Steps[0].Held != 1500 {
		t.Errorf("earlier report = %+v, want its step, and neither a version nor a timeline", earlier)
	}
	if current := reports[1]; current.Version != 2 || current.Timeline.Events[0].Count != 7 {
		t.Errorf("current report = %+v, want version 2 with its timeline", current)
	}
}

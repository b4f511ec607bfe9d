package dataset

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"foreshadow/agent/orchestrator/builder/fidelity"
)

func TestParallelJobsKeepTheOrderOfRelatedTablesAndOfRemarks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parent := &Table{Name: "parent"}
		tables := []*Table{parent, {Name: "unrelated"}, {Name: "child", ForeignKeys: []*ForeignKey{{Parent: parent}}}}
		began := time.Now()
		starts := make([]time.Duration, len(tables))
		var report fidelity.Report

		db := &Session{Pool: []*Session{{}, {}}, Timing: &Timing{}, Report: &report}
		err := db.EachTable(t.Context(), tables, func(_ context.Context, own *Session, i int) error {
			starts[i] = time.Since(began)
			if tables[i] == parent {
				<-time.After(time.Hour)
			}
			own.Report.Note(tables[i].Name, "")
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}

		if want := []time.Duration{0, 0, time.Hour}; !slices.Equal(starts, want) {
			t.Errorf("jobs started after %v, want %v", starts, want)
		}
		for i, table := range tables {
			if got := report.Rows[i].Relation; got != table.Name {
				t.Errorf("remark %d is about %s, want %s", i, got, table.Name)
			}
		}
	})
}

func TestJobsWaitOnlyForConflictingJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jobs := []Job{{Writes: []any{"a"}}, {Reads: []any{"a"}}, {Reads: []any{"a"}}, {Writes: []any{"a"}}, {Writes: []any{"b"}}}
		began := time.Now()
		starts := make([]time.Duration, len(jobs))
		for i := range jobs {
			jobs[i].Run = func(context.Context, *Session) error {
				starts[i] = time.Since(began)
				<-time.After(time.Hour)
				return nil
			}
		}

		db := &Session{Pool: []*Session{{}, {}}, Timing: &Timing{}, Report: &fidelity.Report{}}
		if err := db.RunJobs(t.Context(), jobs); err != nil {
			t.Fatal(err)
		}
		if want := []time.Duration{0, time.Hour, time.Hour, 2 * time.Hour, 0}; !slices.Equal(starts, want) {
			t.Errorf("jobs started after %v, want %v", starts, want)
		}
		if want := (Timing{Elapsed: 3 * time.Hour, Work: 5 * time.Hour, Chain: 3 * time.Hour}); *db.Timing != want {
			t.Errorf("timing = %+v, want %+v", *db.Timing, want)
		}
	})
}

func TestFailedJobCancelsRunningJobsAndStartsNoOthers(t *testing.T) {
	db := &Session{Pool: []*Session{{}, {}}, Timing: &Timing{}, Report: &fidelity.Report{}}
	err := db.RunParallel(t.Context(), 3, func(ctx context.Context, _ *Session, i int) error {
		switch i {
		case 0:
			<-ctx.Done()
			return ctx.Err()
		case 2:
			t.Error("a job started after the failure")
		}
		return io.ErrUnexpectedEOF
	})
	if !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("error = %v, want that of the failed job", err)
	}
}

package dataset

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"foreshadow/agent/orchestrator/build/fidelity"
)

func TestParallelJobsKeepTheOrderOfRelatedTablesAndOfRemarks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parent := &Table{Name: "parent"}
		tables := []*Table{parent, {Name: "unrelated"}, {Name: "child", ForeignKeys: []*ForeignKey{{Parent: parent}}}}
		began := time.Now()
		starts := make([]time.Duration, len(tables))
		var report fidelity.Report

		db := &Session{Partner: &Session{}, Report: &report}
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

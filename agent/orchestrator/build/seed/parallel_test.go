package seed

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestParallelJobsKeepTheOrderOfRelatedTablesAndOfRemarks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parent := &table{name: "parent"}
		tables := []*table{parent, {name: "unrelated"}, {name: "child", fks: []*foreignKey{{parent: parent}}}}
		began := time.Now()
		starts := make([]time.Duration, len(tables))
		var report Report

		db := &session{partner: &session{}}
		err := db.eachTable(t.Context(), &report, tables, func(_ context.Context, _ *session, own *Report, i int) error {
			starts[i] = time.Since(began)
			if tables[i] == parent {
				<-time.After(time.Hour)
			}
			own.Note(tables[i].name, "")
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}

		if want := []time.Duration{0, 0, time.Hour}; !slices.Equal(starts, want) {
			t.Errorf("jobs started after %v, want %v", starts, want)
		}
		for i, table := range tables {
			if got := report.Rows[i].Relation; got != table.name {
				t.Errorf("remark %d is about %s, want %s", i, got, table.name)
			}
		}
	})
}

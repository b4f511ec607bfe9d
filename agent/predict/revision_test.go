package predict

import (
	"testing"
	"time"
)

// A table is scanned again when its revision changes or a day has passed, and not otherwise.
func TestUnchangedTablesAreNotScanned(t *testing.T) {
	t.Parallel()
	f, revision := &fake{now: noon}, uint64(1)
	f.table("orders", 100)
	r, err := New(Options{Store: f, Clock: f.Clock, Revision: func(uint32) uint64 { return revision }})
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		after      time.Duration
		revision   uint64
		rows, want int64
	}{{0, 1, 100, 100}, {7 * time.Hour, 1, 200, 100}, {0, 2, 300, 300}, {day, 2, 400, 400}, {0, 0, 500, 500}, {0, 0, 600, 600}} {
		f.now, revision, f.tables[0].rows = f.now.Add(step.after), step.revision, step.rows
		in, err := r.reader.gather(t.Context(), r.Params())
		if err != nil {
			t.Fatal(err)
		}
		if got := in.volumes.tables[0].rows; got != float64(step.want) {
			t.Errorf("step %+v: rows = %v, want %v", step, got, step.want)
		}
	}
}

package predict

import (
	"testing"
	"time"

	"foreshadow/agent/database/cache"
	"foreshadow/forecast"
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

func TestErasedMaximumIsNotReused(t *testing.T) {
	t.Parallel()
	const marker = 2_000_000_007
	f := &fake{now: noon}
	f.key(marker)
	var caches cache.Group
	r, err := New(Options{Store: f, Clock: f.Clock, Caches: &caches, Revision: func(uint32) uint64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	wantMaximum := func(when string, want float64) {
		t.Helper()
		in, err := r.reader.gather(t.Context(), r.Params())
		if err != nil {
			t.Fatal(err)
		}
		if got := in.volumes.tables[0].columns[0].Max; got != want {
			t.Errorf("maximum %s = %.0f, want %.0f", when, got, want)
		}
	}

	wantMaximum("at first", marker)
	f.tables[0].uses["id"] = forecast.ColumnUse{Max: 5}
	wantMaximum("from the cache", marker)
	caches.Forget()
	wantMaximum("after an erasure", 5)
}

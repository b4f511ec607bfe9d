package shadow

import (
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

func TestExhaustedMemoryFailsStatementsButNotCapture(t *testing.T) {
	t.Parallel()
	d, err := Open(t.Context(), Options{Dir: t.TempDir(), MemoryLimit: "256MB", Threads: 1, ProcessMemory: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()

	rows, err := d.Query(t.Context(), history.Query{SQL: "SELECT sum(range) FROM range(1000000000000)"})
	if err == nil {
		for _, err = range result.Batches(t.Context(), rows) {
		}
		_ = rows.Close()
	}
	if sqlerr.Code(err) != sqlerr.OutOfMemory {
		t.Errorf("an endless statement ended with %v, want SQLSTATE %s", err, sqlerr.OutOfMemory)
	}

	d.mu.Lock()
	d.file.limiting.Lock()
	d.file.evict(d.file.w, 100<<20)
	before := d.file.memory
	if err := d.file.readMemory(); err != nil || d.file.memory != before {
		t.Errorf("DuckDB's limit = %v, want %v; error: %v", d.file.memory, before, err)
	}
	d.mu.Unlock()
	d.file.limiting.Unlock()

	rel := items()
	load(t, d, rel, 10, row("1", "a", "1"))
	put(t, d, 20, change.Change{Op: change.Insert, Relation: rel, After: row("2", "b", "2")})
	if n, err := d.RowCount(t.Context(), rel.OID); n != 2 || err != nil {
		t.Errorf("%d rows, %v; want 2", n, err)
	}
}

// A stream of strings is computed only a chunk ahead of its reader. The error in a later row shows how far it is.
func TestStringsAreComputedOnlyOneChunkAhead(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	const sql = "SELECT CASE WHEN range < 10000 THEN range::VARCHAR ELSE error('too far') END FROM range(20000)"
	for _, ahead := range []bool{false, true, false} {
		rows, err := d.Query(t.Context(), history.Query{SQL: sql, ReadAhead: ahead})
		if err == nil {
			_, err = rows.Next(t.Context())
			_ = rows.Close()
		}
		if (err != nil) != ahead {
			t.Errorf("the first batch with ReadAhead = %t: %v; want an error only with ReadAhead", ahead, err)
		}
	}
}

// A limit that an eviction or a large aggregate has left behind is restored.
func TestInterimLimitIsRestored(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	d.mu.Lock()
	defer d.mu.Unlock()
	configured := d.file.memory
	for _, interim := range []float64{configured / 2, configured * 2} {
		d.file.limiting.Lock()
		err := d.file.setLimit(d.file.w, int64(interim))
		d.file.limiting.Unlock()
		if err != nil {
			t.Fatal(err)
		}
		d.file.adjustBuffers(false)
		d.file.limiting.Lock()
		if err := d.file.readMemory(); err != nil || d.file.memory != configured || d.file.interimLimit.Load() != 0 {
			t.Errorf("after a limit of %v, the limit is %v instead of %v: %v", interim, d.file.memory, configured, err)
		}
		d.file.limiting.Unlock()
	}
}

// The writer keeps its priority even if a shorter cancellation is requested meanwhile.
func TestCancellationIsOnlyExtended(t *testing.T) {
	t.Parallel()
	df, now := &dbFile{}, time.Now()
	for _, c := range []struct{ asked, want time.Duration }{{2, 2}, {1, 2}, {3, 3}} {
		df.cancelStatements(now.Add(c.asked))
		if got := df.cancelUntil.Load().Sub(now); got != c.want {
			t.Errorf("after asking for %v: %v, want %v", c.asked, got, c.want)
		}
	}
}

func TestExtendedLimitStaysBelowProcessLimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ limit, process, want int64 }{{1024, 1792, 1408}, {2048, 2560, 2304}, {256, 640, 352}, {1024, 0, 1408}} {
		if got := extendedLimit(c.limit<<20, c.process<<20) >> 20; got != c.want {
			t.Errorf("%d MB in a process of %d MB are extended to %d MB, want %d", c.limit, c.process, got, c.want)
		}
	}
}

package mirror_test

import (
	"testing"

	"foreshadow/sql/sqlerr"
)

// The memory limit applies to each session and to their sum. A statement beyond it fails, and its session continues.
func TestSessionsShareMemory(t *testing.T) {
	t.Parallel()
	f := start(t, "CREATE ROLE reader LOGIN")
	f.stop()
	f.opts.Memory = 128 << 20
	f.run(t)
	first, second := f.session(t, "reader"), f.session(t, "reader")
	fails := func(sql string) {
		t.Helper()
		if _, _, err := do(t, second, sql); sqlerr.Code(err) != sqlerr.OutOfMemory {
			t.Errorf("%s: %v, want SQLSTATE %q", sql, err, sqlerr.OutOfMemory)
		}
	}

	fails("SELECT length(repeat('x', 200000000))")
	const hold = "SELECT length(set_config('test.v' || g, repeat('x', 1000000), false)) FROM generate_series(1, 80) g"
	if _, _, err := do(t, first, hold); err != nil {
		t.Fatal(err)
	}

	// This would fit by itself. It sleeps at 70 MB, so that it is checked before it grows further.
	fails("SELECT length(set_config('test.v' || g, repeat('x', 1000000), true)), " +
		"pg_sleep(CASE WHEN g >= 70 THEN 1 ELSE 0 END) FROM generate_series(1, 100) g")
	if _, _, err := do(t, second, "SELECT 1"); err != nil {
		t.Error(err)
	}
}

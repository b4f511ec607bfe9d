package shadow

import (
	"strings"
	"testing"
)

// The writer must not commit during a checkpoint, because its deletions could deadlock with it.
func TestSavedPositionExcludesCheckpoints(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	load(t, d, items(), 10, row("1", "a", "1"))
	other, err := d.file.connect()
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := inOrder(d.file.w.Begin, d.journal.savePosition); err != nil {
		t.Fatal(err)
	}
	if err := other.Checkpoint(); err == nil || !strings.Contains(err.Error(), "other write transactions") {
		t.Errorf("a checkpoint before the writer's commit returned %v, want a mention of %q", err, "other write transactions")
	}
	if err := d.file.w.Commit(); err != nil {
		t.Error(err)
	}
}

// A scan can miss the position while a checkpoint vacuums its table. A seal must not record that as position zero.
func TestMissingPositionIsAnError(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	load(t, d, items(), 10, row("1", "a", "1"))
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := inOrder(d.file.w.Begin, func() error { return d.file.w.Exec("DELETE FROM position") }); err != nil {
		t.Fatal(err)
	}
	if place, err := readPlace(d.file.w, 0); err == nil {
		t.Errorf("a missing position was read as %+v, want an error", place)
	}
	if err := d.file.w.Rollback(); err != nil {
		t.Error(err)
	}
}

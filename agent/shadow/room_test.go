package shadow

import (
	"os"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

// TestNoRoom holds that no checkpoint takes the space that capture needs, and that the next one does not follow at once.
func TestNoRoom(t *testing.T) {
	t.Parallel()
	d, err := Open(t.Context(), Options{Dir: t.TempDir(), MinFree: 1 << 60, Checkpoint: 1, Seal: 10 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	load(t, d, &numbers, 1)
	for at := history.LSN(10); d.CheckpointError() == nil; at += 10 {
		if err := d.Append(t.Context(), []change.Tx{numberedTx(at)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := d.Checkpoint(t.Context()); err == nil || d.archive.Manifest().Checkpoint != nil {
		t.Errorf("a checkpoint was written: %v", err)
	}
}

// TestUnsealed holds that it is told for as long as sealing fails.
func TestUnsealed(t *testing.T) {
	t.Parallel()
	d, err := Open(t.Context(), Options{Dir: t.TempDir(), Seal: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()

	load(t, d, &numbers, 1)
	at := history.LSN(0)
	for _, c := range []struct {
		from, to string
		fails    bool
	}{{d.archive.Dir, d.archive.Dir + ".away", true}, {d.archive.Dir + ".away", d.archive.Dir, false}} {
		if err := os.Rename(c.from, c.to); err != nil {
			t.Fatal(err)
		}
		for deadline := time.Now().Add(time.Minute); (d.SealError() != nil) != c.fails; {
			if time.Now().After(deadline) {
				t.Fatalf("with the segments in %s: %v", c.to, d.SealError())
			}
			at += 10
			if err := d.Append(t.Context(), []change.Tx{numberedTx(at)}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

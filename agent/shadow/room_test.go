package shadow

import (
	"fmt"
	"os"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
)

func TestCheckpointLeavesDiskSpaceForCapture(t *testing.T) {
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
		t.Errorf("Checkpoint() = %v, want an error and no checkpoint", err)
	}
}

func TestSealErrorLastsWhileSealingFails(t *testing.T) {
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
		pacetest.Eventually(t, fmt.Sprint("sealing fails: ", c.fails), func() bool {
			at += 10
			if err := d.Append(t.Context(), []change.Tx{numberedTx(at)}); err != nil {
				t.Fatal(err)
			}
			return (d.SealError() != nil) == c.fails
		})
	}
}

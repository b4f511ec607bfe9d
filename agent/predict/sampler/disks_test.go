package sampler

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// Two tablespaces share a disk, and a third is on the data disk.
func TestEachAdditionalDiskIsSampledOnce(t *testing.T) {
	t.Parallel()
	data, err := os.MkdirTemp("/tmp", "foreshadow") // TMPDIR may be in /dev/shm
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(data)

	other, err := os.MkdirTemp("/dev/shm", "foreshadow")
	if err != nil {
		t.Skip("SKIPPED: there is no second disk: ", err)
	}
	defer os.RemoveAll(other)

	var one, two syscall.Stat_t
	if syscall.Stat(data, &one) != nil || syscall.Stat(other, &two) != nil || one.Dev == two.Dev {
		t.Skip("SKIPPED: there is no second disk")
	}
	b, first, second := &batch{at: time.Unix(0, 0)}, filepath.Join(other, "first"), filepath.Join(other, "second")
	for _, folder := range []string{first, second, filepath.Join(data, "pg_wal")} {
		if err := os.Mkdir(folder, 0o700); err != nil {
			t.Fatal(err)
		}
	}

	if err := b.addDisks(data, []string{filepath.Join(data, "pg_wal"), "/nowhere", first, second}); err != nil {
		t.Fatal(err)
	}
	got := values(b.samples)
	if len(got) != 2 || got["host.disk_free:"+first] <= 0 || got["host.disk_total:"+first] < got["host.disk_free:"+first] {
		t.Errorf("samples = %v, want only the free and total space of %s", got, first)
	}
}

package postgres

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"foreshadow/cluster/pace/pacetest"
)

func TestCopyKeepsContentAndHoles(t *testing.T) {
	t.Parallel()
	const page = 1 << 16
	for name, places := range map[string][]int64{"empty": nil, "whole": {0, 1, 2, 3, 4, 5, 6, 7}, "begins": {0},
		"ends": {7}, "between": {2, 3, 6}, "hole": {}} {
		dir := t.TempDir()
		from, to := filepath.Join(dir, "from"), filepath.Join(dir, "to")
		f, err := os.Create(from)
		if err != nil {
			t.Fatal(err)
		}
		if places != nil {
			err = f.Truncate(8 * page)
		}

		for _, p := range places {
			if err == nil {
				_, err = f.WriteAt(bytes.Repeat([]byte{byte(p + 1)}, page), p*page)
			}
		}
		if err != nil || f.Close() != nil {
			t.Fatal(err)
		}
		if err := copyFile(from, to); err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		want, _ := os.ReadFile(from)
		got, err := os.ReadFile(to)
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %d bytes became %d others, %v; want the same content", name, len(want), len(got), err)
		}
		var was, is syscall.Stat_t
		if syscall.Stat(from, &was) != nil || syscall.Stat(to, &is) != nil || is.Blocks > was.Blocks+8 {
			t.Errorf("%s: %d blocks became %d, want the holes kept", name, was.Blocks, is.Blocks)
		}
	}
}

// refreshCopy copies a directory again, and returns the contents of the copy's file named data.
func refreshCopy(t *testing.T, from string, to *Copy) string {
	t.Helper()
	if err := to.Begin(); err != nil {
		t.Fatal(err)
	}
	if err := (&treeCopy{from: from, to: to, owner: &account{}}).run(t.Context(), "."); err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(filepath.Join(to.Dir, "data"))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func writeData(t *testing.T, dir, content string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, "data"), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Most of the writes share a clock tick with the previous copy, and none changes the size.
func TestCopyFindsChangesOnBothSides(t *testing.T) {
	t.Parallel()
	from, to := t.TempDir(), &Copy{Dir: t.TempDir()}
	want := "0000"
	writeData(t, from, want)
	random := rand.New(rand.NewPCG(1, 0))
	for n := range 300 {
		switch random.IntN(4) {
		case 0:
			want = fmt.Sprintf("%04d", n)
			writeData(t, from, want)
		case 1:
			writeData(t, to.Dir, "test")
		}
		if got := refreshCopy(t, from, to); got != want {
			t.Fatalf("copy %d = %q, want %q", n, got, want)
		}
	}
}

func TestCopySkipsFilesOlderThanItsStart(t *testing.T) {
	t.Parallel()
	from, to := t.TempDir(), &Copy{Dir: t.TempDir()}
	writeData(t, from, "rows")
	pacetest.Eventually(t, "the file is remembered", func() bool {
		refreshCopy(t, from, to)
		return len(to.equal) == 1
	})
	refreshCopy(t, from, to)
	if to.equal["data"] != to.previous["data"] {
		t.Errorf("versions = %v, want them unchanged from %v", to.equal, to.previous)
	}

	// A file system with coarse times gives the next write the time of Begin.
	writeData(t, from, "more")
	var original unix.Stat_t
	if err := unix.Stat(filepath.Join(from, "data"), &original); err != nil {
		t.Fatal(err)
	}
	to.began = time.Unix(original.Ctim.Unix())
	clear(to.equal)
	if err := (&treeCopy{from: from, to: to, owner: &account{}}).run(t.Context(), "."); err != nil || len(to.equal) > 0 {
		t.Errorf("remembered files = %v, %v; want none", to.equal, err)
	}
}

func TestPatchWritesOnlyDifferingBlocks(t *testing.T) {
	t.Parallel()
	const size = 3*compareSize + 100
	from, to := filepath.Join(t.TempDir(), "from"), filepath.Join(t.TempDir(), "to")
	want := make([]byte, size)
	want[compareSize], want[size-1] = 1, 2
	err := errors.Join(os.WriteFile(from, want, 0o600), os.WriteFile(to, []byte("test"), 0o600), os.Truncate(to, 2*size))
	if err := errors.Join(err, patchFile(t.Context(), from, to, size)); err != nil {
		t.Fatal(err)
	}

	if got, err := os.ReadFile(to); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the patched file has %d bytes and differs (%v), want the original's %d", len(got), err, size)
	}
	var st unix.Stat_t
	if err := unix.Stat(to, &st); err != nil || st.Blocks*512 >= compareSize {
		t.Errorf("%d bytes are allocated (%v), want about three blocks", st.Blocks*512, err)
	}
}

func TestPatchRestoresHoles(t *testing.T) {
	t.Parallel()
	const size = 2 * compareSize
	from, to := filepath.Join(t.TempDir(), "from"), filepath.Join(t.TempDir(), "to")
	err := errors.Join(os.WriteFile(from, nil, 0o600), os.Truncate(from, size), os.WriteFile(to, bytes.Repeat([]byte{1}, size), 0o600))
	if err := errors.Join(err, patchFile(t.Context(), from, to, size)); err != nil {
		t.Fatal(err)
	}

	if got, err := os.ReadFile(to); err != nil || !bytes.Equal(got, make([]byte, size)) {
		t.Errorf("the patched file has %d bytes and differs (%v), want %d zeros", len(got), err, size)
	}
	var st unix.Stat_t
	if err := unix.Stat(to, &st); err != nil || st.Blocks*512 > blockSize {
		t.Errorf("%d bytes are allocated (%v), want none", st.Blocks*512, err)
	}
}

func TestOnlineCopyOmitsReplicationSlots(t *testing.T) {
	t.Parallel()
	from, to := t.TempDir(), &Copy{Dir: t.TempDir()}
	if err := os.MkdirAll(filepath.Join(from, "pg_replslot", "copy_1"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := (&treeCopy{from: from, to: to, owner: &account{}, online: true}).run(t.Context(), "."); err != nil {
		t.Fatal(err)
	}
	if slots, err := os.ReadDir(filepath.Join(to.Dir, "pg_replslot")); err != nil || len(slots) > 0 {
		t.Errorf("slots of the copy = %v, %v; want an empty directory", slots, err)
	}
}

func TestProcessIsKilledInALinkedDirectory(t *testing.T) {
	t.Parallel()
	link := filepath.Join(t.TempDir(), "link")
	orphan := exec.CommandContext(t.Context(), "sleep", "60")
	orphan.Dir = t.TempDir()
	if err := errors.Join(os.Symlink(orphan.Dir, link), orphan.Start()); err != nil {
		t.Fatal(err)
	}

	KillProcessesIn(link)
	if err := orphan.Wait(); err == nil {
		t.Error("the process exited normally, want it killed")
	}
}

package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s contains %q (%v), want %q", path, got, err, want)
	}
}

func TestReplaceFollowsNoLink(t *testing.T) {
	dir := t.TempDir()
	path, other := filepath.Join(dir, "file"), filepath.Join(dir, "other")
	must(t, WriteFile(other, []byte("other"), 0o644), os.Symlink(other, path), os.Symlink(other, TemporaryName(path)))
	must(t, WriteFile(path, []byte("new"), 0o600))
	wantContent(t, path, "new")
	wantContent(t, other, "other")
	if info, err := os.Lstat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("file: %v, %v, want a regular file with mode 0600", info, err)
	}
}

func TestFailedReplaceKeepsOldFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	must(t, WriteFile(path, []byte("old"), 0o600))
	full := errors.New("disk full")
	err := Replace(path, 0o600, func(f *os.File) error {
		_, err := f.WriteString("partial")
		return errors.Join(err, full)
	})
	if !errors.Is(err, full) {
		t.Errorf("Replace returned %v, want %v", err, full)
	}
	wantContent(t, path, "old")
	if _, err := os.Lstat(TemporaryName(path)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("temporary file: %v, want ErrNotExist", err)
	}
}

func TestRecordsLoadInOrderAndSkipDamagedFiles(t *testing.T) {
	d := Records[int]{Dir: filepath.Join(t.TempDir(), "records"), Numbered: true}
	if all, err := d.Load(); err != nil || len(all) != 0 {
		t.Fatalf("new directory: %v, %v, want no records", all, err)
	}
	other, incomplete := filepath.Join(d.Dir, "other"), TemporaryName(d.Path("5"))
	must(t, WriteJSON(d.Path("3"), 3), WriteJSON(d.Path("1"), 1), WriteJSON(d.Path("2"), "no number"),
		WriteJSON(d.Path("4"), 4), Remove(d.Path("4")), Remove(d.Path("4")),
		WriteJSON(d.Path("index"), 5), WriteJSON(other, 6), os.WriteFile(incomplete, nil, 0o600))
	if _, err := d.Load(); err == nil {
		t.Error("an unreadable record was skipped silently")
	}
	skipped := 0
	d.Unreadable = func(error) { skipped++ }
	if all, err := d.Load(); err != nil || !slices.Equal(all, []int{1, 3}) || skipped != 1 {
		t.Errorf("loaded %v and skipped %d: %v, want [1 3] and 1 skipped", all, skipped, err)
	}
	wantContent(t, other, "6")
	if _, err := os.Lstat(incomplete); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("incomplete write: %v, want ErrNotExist", err)
	}
}

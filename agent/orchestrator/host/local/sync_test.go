package local

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestSyncTreeIgnoresLinksAndVanishedFiles(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	if err := errors.Join(os.MkdirAll(filepath.Join(dir, "base", "1"), 0o700),
		os.WriteFile(filepath.Join(dir, "base", "1", "1259"), []byte("rows"), 0o600),
		os.Symlink("nowhere", filepath.Join(dir, "link")), syncTree(dir)); err != nil {
		t.Fatal(err)
	}
	if err := syncFile(filepath.Join(dir, "vanished")); err != nil {
		t.Error(err)
	}
	if err := syncTree(filepath.Join(dir, "base", "1", "1259", "no folder")); err == nil || errors.Is(err,
		fs.ErrNotExist) {
		t.Errorf("syncTree below a file = %v, want an error other than ErrNotExist", err)
	}
}

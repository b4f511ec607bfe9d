package local

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// TestSyncTree holds that flushing reaches every file, and takes links and files that vanish for none.
func TestSyncTree(t *testing.T) {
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
		t.Errorf("flushing what cannot be read gives %v", err)
	}
}

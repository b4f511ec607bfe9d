package offsite

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"foreshadow/sql/sqlerr"
)

func TestDownloadIsNotEvicted(t *testing.T) {
	f := &cached{bytes: 10, waiting: 1, used: time.Now().Add(-2 * keepForPlanned), done: make(chan struct{})}
	c := &Cache{dir: t.TempDir(), size: 10, files: map[string]*cached{"slow": f}}
	if err := os.WriteFile(filepath.Join(c.dir, "slow"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := c.makeRoom(1); sqlerr.Code(err) != sqlerr.ConfigurationLimit || len(c.files) != 1 {
		t.Fatalf("during the download: error %v, %d files; want SQLSTATE 53400 and 1 file", err, len(c.files))
	}
	close(f.done)
	if err := c.makeRoom(1); err != nil || len(c.files) != 0 {
		t.Fatalf("after the download: error %v, %d files; want none", err, len(c.files))
	}
}

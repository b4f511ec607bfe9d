package database

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/config"
)

func TestFailedBackupLeavesNothingAndDeletesNothingElse(t *testing.T) {
	t.Parallel()
	s, used, empty := &config.Settings{}, t.TempDir(), t.TempDir()
	s.Server.DataDir, s.Shadow.MinFree = t.TempDir(), "1MB"
	for _, dir := range []string{s.Server.DataDir, used} {
		if err := os.WriteFile(filepath.Join(dir, "lock"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	for _, c := range []struct {
		dir, want string
		entries   int
	}{{used, "not an empty", 1}, {filepath.Join(s.Server.DataDir, "below"), "inside", 0}, {empty, "did not finish", 0}} {
		b := Backup{Settings: s, Dir: c.dir, Check: func() error {
			_, err := LockDataDir(c.dir) // as an agent would after an interrupted backup
			return errors.Join(errors.New("stop"), err)
		}}
		err := b.Write(t.Context())
		if left, _ := os.ReadDir(c.dir); err == nil || !strings.Contains(err.Error(), c.want) || len(left) != c.entries {
			t.Errorf("error = %v with %d entries left, want %q with %d", err, len(left), c.want, c.entries)
		}
	}
}

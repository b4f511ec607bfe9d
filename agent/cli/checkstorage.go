package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/agent/postgres"
	"foreshadow/sql/units"
)

// checkStorage tests the data directory and the object storage.
func checkStorage(ctx context.Context, s *config.Settings, out io.Writer) error {
	if fmt.Fprintln(out, copyCost(filepath.Join(s.Server.DataDir, "instances"), s.Instances.MaxSize)); s.Storage.URL == "" {
		return nil
	}
	warning, err := database.CheckStorage(ctx, s)
	switch {
	case err != nil:
		return err
	case warning != "":
		fmt.Fprintln(out, "warning:", warning)
	default:
		fmt.Fprintln(out, "ok: the history can be copied to the object storage")
	}
	return nil
}

// copyCost describes what copies of an instance cost in a directory, or in its nearest ancestor if it does not exist yet.
func copyCost(dir, maxSize string) string {
	for _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir); _, err = os.Stat(dir) {
		dir = filepath.Dir(dir)
	}
	if postgres.Reflinks(dir) {
		return "ok: " + dir + " supports reflinks, so tests and drills copy an instance in seconds"
	}
	const sample = 16 << 20
	f, err := os.CreateTemp(dir, ".check")
	began := time.Now()
	if err == nil {
		_, err = f.Write(make([]byte, sample))
		err = errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
	}
	size, invalid := config.ParseSize(maxSize)
	if err = cmp.Or(err, invalid); err != nil {
		return "note: could not measure the cost of copying an instance: " + err.Error()
	}
	return fmt.Sprintf("note: %s does not support reflinks, so a drill copies all files of an instance, and a test does so "+
		"twice.\n  At the maximum size, each copy takes %s of disk and roughly %s. To avoid this, use XFS or Btrfs.",
		dir, units.Size(size), units.Seconds(time.Since(began).Seconds()*float64(size)/sample))
}

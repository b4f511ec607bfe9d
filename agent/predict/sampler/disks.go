package sampler

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/forecast/series"
)

// readDisks measures the additional disks of a local primary: the WAL disk, and tablespace disks, each named by the
// directory of its oldest tablespace. Directories that the agent cannot access are skipped.
func (s *Sampler) readDisks(ctx context.Context, b *batch) error {
	if s.host.data == "" {
		return nil
	}
	dirs, err := catalog.Values[string](ctx, s.db, sqlFile("tablespaces"))
	if err != nil {
		return fmt.Errorf("read tablespaces: %w", err)
	}
	return b.addDisks(s.host.data, dirs)
}

func (b *batch) addDisks(data string, tablespaces []string) error {
	measured := []string{data}
	for _, name := range append(tablespaces, series.WALDisk) {
		dir := name
		if name == series.WALDisk {
			dir = filepath.Join(data, "pg_wal")
		}
		var at syscall.Stat_t
		if syscall.Stat(dir, &at) != nil || slices.ContainsFunc(measured, func(other string) bool {
			var there syscall.Stat_t
			return syscall.Stat(other, &there) == nil && there.Dev == at.Dev
		}) {
			continue
		}
		measured = append(measured, dir)
		if err := b.addDisk(dir, series.HostDiskFree, series.HostDiskTotal, name); err != nil {
			return err
		}
	}
	return nil
}

// addDisk measures the disk that holds a directory. The object is empty for the data disk.
func (b *batch) addDisk(dir string, free, total series.Measure, object string) error {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return fmt.Errorf("measure the disk of %q: %w", dir, err)
	}
	b.add(free, object, float64(st.Bavail)*float64(st.Bsize))
	b.add(total, object, float64(st.Blocks-st.Bfree+st.Bavail)*float64(st.Bsize))
	return nil
}

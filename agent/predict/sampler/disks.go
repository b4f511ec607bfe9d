package sampler

import (
	"context"
	_ "embed"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/jackc/pgx/v5"

	"foreshadow/forecast/series"
)

//go:embed sql/tablespaces.sql
var tablespacesSQL string

// readDisks measures the additional disks of a local primary: the WAL disk, and tablespace disks, each named by the
// directory of its oldest tablespace. Directories that the agent cannot access are skipped.
func (s *Sampler) readDisks(ctx context.Context, b *batch) error {
	if s.host.data == "" {
		return nil
	}
	rows, err := s.db.Query(ctx, tablespacesSQL)
	if err != nil {
		return fmt.Errorf("read tablespaces: %w", err)
	}
	folders, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("read tablespaces: %w", err)
	}
	return b.addDisks(s.host.data, folders)
}

func (b *batch) addDisks(data string, tablespaces []string) error {
	measured := []string{data}
	for _, name := range append(tablespaces, series.WALDisk) {
		folder := name
		if name == series.WALDisk {
			folder = filepath.Join(data, "pg_wal")
		}
		var at syscall.Stat_t
		if syscall.Stat(folder, &at) != nil || slices.ContainsFunc(measured, func(other string) bool {
			var there syscall.Stat_t
			return syscall.Stat(other, &there) == nil && there.Dev == at.Dev
		}) {
			continue
		}
		measured = append(measured, folder)
		if err := b.addDisk(folder, series.HostDiskFree, series.HostDiskTotal, name); err != nil {
			return err
		}
	}
	return nil
}

// addDisk measures the disk that holds a directory. The object is empty for the data disk.
func (b *batch) addDisk(folder string, free, total series.Measure, object string) error {
	var st syscall.Statfs_t
	if err := syscall.Statfs(folder, &st); err != nil {
		return fmt.Errorf("measure the disk of %q: %w", folder, err)
	}
	b.add(free, object, float64(st.Bavail)*float64(st.Bsize))
	b.add(total, object, float64(st.Blocks-st.Bfree+st.Bavail)*float64(st.Bsize))
	return nil
}

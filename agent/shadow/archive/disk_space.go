package archive

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"foreshadow/cluster/pace"
)

// Free returns the free bytes on a directory's disk.
func Free(dir string) (int64, error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, fmt.Errorf("read the free disk space of %s: %w", dir, err)
	}
	return int64(s.Bavail) * s.Bsize, nil
}

// Reserve returns the disk space in bytes that background work must leave free. The primary may share the disk, and
// capture pauses below MinFree.
func (a *Archive) Reserve() int64 { return a.MinFree + a.MinFree/4 }

func (a *Archive) checkFree(reserve int64) error {
	free, err := Free(a.Dir)
	if err == nil && free < reserve {
		err = fmt.Errorf("the disk of %s has only %d MB left", a.Dir, free>>20)
	}
	return err
}

const diskPollInterval = 100 * time.Millisecond

// WithDiskReserve runs f and cancels it if the free disk space falls below reserve.
func (a *Archive) WithDiskReserve(ctx context.Context, reserve int64, f func(context.Context) error) error {
	return within(ctx, func() error { return a.checkFree(reserve) }, f)
}

func within(ctx context.Context, room func() error, f func(context.Context) error) error {
	if err := room(); err != nil {
		return err
	}
	return pace.Watch(ctx, diskPollInterval, room, f)
}

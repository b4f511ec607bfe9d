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
	return int64(s.Bavail * uint64(s.Bsize)), nil
}

// Reserve returns the disk space in bytes that background work must leave free. The primary may share the disk, and
// capture pauses below MinFree.
func (a *Archive) Reserve() int64 { return a.MinFree + a.MinFree/4 }

// PurgeReserve is like Reserve, for work that frees space. Such work must be possible while capture is paused.
func (a *Archive) PurgeReserve() int64 { return a.MinFree / 4 }

func (a *Archive) checkFree(reserve int64) error { return CheckFree(a.Dir, reserve) }

// CheckFree fails if a directory's disk has less than reserve bytes free.
func CheckFree(dir string, reserve int64) error {
	free, err := Free(dir)
	if err == nil && free < reserve {
		err = fmt.Errorf("the disk of %s has only %d MB left, but needs %d MB; see shadow.min-free", dir, free>>20,
			reserve>>20)
	}
	return err
}

const diskPollInterval = 100 * time.Millisecond

// WithDiskReserve runs f and cancels it if the free disk space falls below reserve.
func (a *Archive) WithDiskReserve(ctx context.Context, reserve int64, f func(context.Context) error) error {
	return WithDiskReserve(ctx, a.Dir, reserve, f)
}

// WithDiskReserve is like Archive.WithDiskReserve, for any directory.
func WithDiskReserve(ctx context.Context, dir string, reserve int64, f func(context.Context) error) error {
	return within(ctx, func() error { return CheckFree(dir, reserve) }, f)
}

func within(ctx context.Context, room func() error, f func(context.Context) error) error {
	if err := room(); err != nil {
		return err
	}
	return pace.Watch(ctx, diskPollInterval, room, f)
}

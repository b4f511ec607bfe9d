package local

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"foreshadow/cluster/durable"
)

func (s *server) Sync(context.Context) error { return syncTree(s.dir()) }

// syncers is the number of concurrent fsync calls. The file system commits concurrent requests as a group.
const syncers = 64

// syncTree calls fsync on a directory tree, because loading runs with fsync off. Syncing the whole file system would
// also wait for the writes of other processes, such as the primary.
func syncTree(dir string) error {
	var flushing errgroup.Group
	flushing.SetLimit(syncers)
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && (d.IsDir() || d.Type().IsRegular()) {
			flushing.Go(func() error { return syncFile(path) })
		}
		return ignoreMissing(err)
	})
	return errors.Join(err, flushing.Wait(), syncFile(filepath.Dir(dir)))
}

// syncFile calls fsync on a file or directory. It ignores files that the running server has removed.
func syncFile(path string) error { return ignoreMissing(durable.Sync(path)) }

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

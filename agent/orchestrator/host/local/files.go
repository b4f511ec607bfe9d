package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Files implements host.Files for a data directory.
type Files string

// segmentSize is PostgreSQL's default size of a relation's files.
const segmentSize = 1 << 30

func (f Files) dir() string { return string(f) }

// path returns a path that is inside the directory.
func (f Files) path(name string) string { return filepath.Join(f.dir(), filepath.Join("/", name)) }

// Size ignores files that are removed concurrently.
func (f Files) Size(_ context.Context, dir string) (int64, error) {
	var total int64
	err := filepath.WalkDir(f.path(dir), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return ignoreMissing(err)
		}
		var st unix.Stat_t
		if unix.Lstat(path, &st) == nil {
			total += st.Blocks * 512
		}
		return nil
	})
	return total, err
}

func (f Files) ReadHead(_ context.Context, path string, size int64) ([]byte, error) {
	file, err := os.Open(f.path(path))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, size))
}

func (f Files) CreateRelation(_ context.Context, path string, size int64, head []byte) error {
	model, err := os.Stat(f.dir())
	if err != nil {
		return err
	}
	for segment := int64(0); segment == 0 || segment*segmentSize < size; segment++ {
		name := segmentName(f.path(path), segment)
		if err := createSparseFile(name, model, min(size-segment*segmentSize, segmentSize), head); err != nil {
			return err
		}
		head = nil
	}
	return nil
}

// createSparseFile creates a sparse file that begins with head and has the same owner as model.
func createSparseFile(name string, model fs.FileInfo, size int64, head []byte) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(head)
	if err == nil {
		err = f.Truncate(size)
	}
	if owner, ok := model.Sys().(*syscall.Stat_t); ok && err == nil && int(owner.Uid) != os.Geteuid() {
		err = f.Chown(int(owner.Uid), int(owner.Gid))
	}
	return errors.Join(err, f.Close())
}

func (f Files) RemoveRelations(_ context.Context, paths []string) (errs error) {
	for _, path := range paths {
		for _, fork := range []string{"", "_fsm", "_vm"} {
			var err error
			for segment := int64(0); err == nil && path != ""; segment++ {
				err = os.Remove(segmentName(f.path(path+fork), segment))
			}
			if !errors.Is(err, fs.ErrNotExist) {
				errs = errors.Join(errs, err)
			}
		}
	}
	return errs
}

func segmentName(base string, segment int64) string {
	return strings.TrimSuffix(base+"."+strconv.FormatInt(segment, 10), ".0")
}

var walSegment = regexp.MustCompile(`^[0-9A-F]{24}$`)

func (f Files) CutWAL(_ context.Context, segment string, offset int64) error {
	files, err := os.ReadDir(f.path("pg_wal"))
	if err != nil {
		return err
	}
	for _, file := range files {
		path := f.path("pg_wal/" + file.Name())
		switch {
		case !walSegment.MatchString(file.Name()) || file.Name() < segment:
		case file.Name() == segment:
			err = zeroFrom(path, offset)
		default: // a later or recycled segment
			err = os.Remove(path)
		}
		if err != nil {
			return fmt.Errorf("remove unflushed WAL: %w", err)
		}
	}
	return nil
}

func zeroFrom(path string, offset int64) error {
	file, err := os.Stat(path)
	if err != nil {
		return err
	}
	return errors.Join(os.Truncate(path, offset), os.Truncate(path, file.Size()))
}

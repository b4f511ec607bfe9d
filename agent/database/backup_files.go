package database

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"foreshadow/cluster/pace"
)

const (
	copyAttempts = 20
	copyChunk    = 16 << 20 // bytes between checks for cancellation
)

var errChangedDuringCopy = errors.New("the files kept changing, or differ from their copy")

// retryCopy repeats a copy that the running agent may have disturbed.
func retryCopy(ctx context.Context, attempt func() error) (err error) {
	for range copyAttempts {
		if err = attempt(); err == nil || errors.Is(err, syscall.ENOSPC) || errors.Is(err, fs.ErrPermission) {
			return err
		}
		if !pace.Sleep(ctx, 500*time.Millisecond) {
			return ctx.Err()
		}
	}
	return err
}

// pathFilter selects files and directories by their path in the data directory.
type pathFilter func(path string, isDir bool) bool

// copyUnchanged copies an entry of one directory to another, and fails unless both are equal afterward. The copy then
// shows all files at one instant, as after a crash, from which every store of the agent can recover.
func copyUnchanged(ctx context.Context, from, to, entry string, wanted pathFilter) error {
	if err := os.RemoveAll(filepath.Join(to, entry)); err != nil {
		return err
	}
	err := walkFiles(from, entry, wanted, func(path string, info fs.FileInfo) (err error) {
		target := filepath.Join(to, path)
		if info.IsDir() {
			err = os.Mkdir(target, 0o700)
		} else {
			err = copyFile(ctx, filepath.Join(from, path), target)
		}
		if err != nil {
			return err
		}
		owner := info.Sys().(*syscall.Stat_t)
		if os.Geteuid() == 0 { // some files belong to PostgreSQL's OS user
			err = os.Lchown(target, int(owner.Uid), int(owner.Gid))
		}
		return errors.Join(err, os.Chmod(target, info.Mode().Perm()))
	})
	if err != nil {
		return err
	}

	original, err := hashFiles(from, entry, wanted)
	if err != nil {
		return err
	}
	written, err := hashFiles(to, entry, wanted)
	if err == nil && !maps.Equal(original, written) {
		return errChangedDuringCopy
	}
	return err
}

// walkFiles visits the wanted directories and regular files of an entry of dir. The entry may be missing.
func walkFiles(dir, entry string, wanted pathFilter, visit func(path string, info fs.FileInfo) error) error {
	return fs.WalkDir(os.DirFS(dir), entry, func(path string, d fs.DirEntry, err error) error {
		switch {
		case path == entry && errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil:
			return err
		case d.IsDir() && !wanted(path, true):
			return fs.SkipDir
		case !d.IsDir() && (!d.Type().IsRegular() || !wanted(path, false)):
			return nil
		}

		info, err := d.Info()
		if err != nil {
			return err
		}
		return visit(path, info)
	})
}

func hashFiles(dir, entry string, wanted pathFilter) (map[string]string, error) {
	sums := map[string]string{}
	return sums, walkFiles(dir, entry, wanted, func(path string, info fs.FileInfo) error {
		if info.IsDir() {
			return nil
		}
		f, err := os.Open(filepath.Join(dir, path))
		if err != nil {
			return err
		}
		defer f.Close()

		sum := sha256.New()
		_, err = io.Copy(sum, f)
		sums[path] = string(sum.Sum(nil))
		return err
	})
}

func copyFile(ctx context.Context, from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}

	for err == nil {
		if err = ctx.Err(); err == nil {
			_, err = io.CopyN(out, in, copyChunk)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return errors.Join(err, out.Close())
}

func removeEntries(dir string, unwanted func(name string) bool) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if unwanted(e.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

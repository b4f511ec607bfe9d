package postgres

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// Clone copies the data directory of a stopped server. Use Open on the copy.
func (s *Server) Clone(dir string) error {
	if s.Running() {
		return fmt.Errorf("copy data directory %q: its server is running", s.opts.Dir)
	}
	return s.copyFiles(dir, everything)
}

func everything(string) bool { return true }

// CloneFiles copies the data directory of a running server, except for its WAL. Call it between pg_backup_start and
// pg_backup_stop, then complete the copy with CloneWAL.
func (s *Server) CloneFiles(dir string) error {
	return s.copyFiles(dir, func(path string) bool {
		return path != "postmaster.pid" && path != "postmaster.opts" && !strings.HasPrefix(path, "pg_wal/")
	})
}

// CloneWAL adds the WAL and the backup label from pg_backup_stop to a copy.
func (s *Server) CloneWAL(dir, label string) error {
	if err := os.WriteFile(filepath.Join(dir, "backup_label"), []byte(label), 0o600); err != nil {
		return err
	}
	return s.copyFiles(dir, func(path string) bool { return path == "pg_wal" || strings.HasPrefix(path, "pg_wal/") })
}

// copiers is the number of files copied concurrently.
const copiers = 2

func (s *Server) copyFiles(dir string, wanted func(path string) bool) error {
	if err := copyTree(s.opts.Dir, dir, wanted); err != nil {
		return fmt.Errorf("copy data directory %q: %w", s.opts.Dir, err)
	}
	return s.account.chown(dir)
}

// copyTree copies the selected files below from, and removes the copy on failure. It ignores files that vanish.
func copyTree(from, to string, wanted func(path string) bool) error {
	root := os.DirFS(from)
	var copies errgroup.Group
	copies.SetLimit(copiers)
	err := fs.WalkDir(root, ".", func(path string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) || err == nil && path != "." && !wanted(path) {
			return nil
		}
		if err != nil {
			return err
		}
		copied := filepath.Join(to, path)
		switch {
		case d.IsDir():
			return os.MkdirAll(copied, 0o700)
		case !d.Type().IsRegular():
			return nil // sockets
		}
		copies.Go(func() error { return copyFile(filepath.Join(from, path), copied) })
		return nil
	})

	if err = errors.Join(err, copies.Wait()); err != nil {
		_ = os.RemoveAll(to)
	}
	return err
}

// copyFile copies a file and preserves its holes; sampled instances have many. Linux shares the blocks of both files if
// the file system supports it.
func copyFile(from, to string) error {
	if done, err := copySmall(from, to); done || err != nil {
		return err
	}
	in, err := os.Open(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(copyData(out, in), out.Close())
}

// copySmall copies a file that fits into one buffer, filling its holes; done is false for larger files. A schema of
// 10,000 tables has 40,000 small files, and os.File would make three times as many system calls.
func copySmall(from, to string) (done bool, err error) {
	in, err := unix.Open(from, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	if err != nil {
		return false, &fs.PathError{Op: "open", Path: from, Err: err}
	}
	defer func() { _ = unix.Close(in) }()

	var buf [16 << 10]byte
	n, err := unix.Read(in, buf[:])
	if err != nil || n == len(buf) {
		return false, err
	}

	out, err := unix.Open(to, unix.O_CREAT|unix.O_WRONLY|unix.O_TRUNC|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return false, &fs.PathError{Op: "create", Path: to, Err: err}
	}
	if n > 0 {
		var written int
		if written, err = unix.Write(out, buf[:n]); err == nil && written < n {
			err = &fs.PathError{Op: "write", Path: to, Err: io.ErrShortWrite} // the disk is full
		}
	}
	return true, errors.Join(err, unix.Close(out))
}

// copyData copies each data extent of a file. A file system without holes reports one extent.
func copyData(out, in *os.File) error {
	for end := int64(0); ; {
		start, err := in.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) { // no data follows
			size, err := in.Seek(0, io.SeekEnd)
			return errors.Join(err, out.Truncate(size))
		}
		if err == nil {
			end, err = in.Seek(start, unix.SEEK_HOLE)
		}
		if err == nil {
			_, err = in.Seek(start, io.SeekStart)
		}
		if err == nil {
			_, err = out.Seek(start, io.SeekStart)
		}
		if err == nil {
			_, err = io.CopyN(out, in, end-start)
		}
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, unix.ENXIO) { // a running server may truncate the file
			return err
		}
	}
}

// Package durable writes files so that a crash or power failure leaves either the old or the new content, and stores
// JSON records in such files. Every package that keeps state in files uses it. It imports only the standard library.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// Replace creates or replaces a file atomically and durably. fill writes the content to a temporary file, which is
// created with mode (before umask), and may also change that file's owner or mode. If fill fails, the old file stays.
//
// Replace follows no symbolic link at the file's name or the temporary name, so root can write to a directory that
// belongs to another user. The temporary name is fixed, so that crashes cannot accumulate files. Callers must
// therefore serialize writes to one path.
func Replace(path string, mode fs.FileMode, fill func(*os.File) error) error {
	temporary := TemporaryName(path)
	_ = os.Remove(temporary) // if it remains, O_EXCL fails
	f, err := os.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if err = fill(f); err == nil {
		err = f.Sync()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	if err == nil {
		err = Rename(temporary, path)
	}
	if err != nil {
		_ = os.Remove(temporary)
	}
	return err
}

// TemporaryName returns the hidden file that Replace writes before renaming it to path.
func TemporaryName(path string) string {
	dir, name := filepath.Split(path)
	return dir + "." + name + ".new"
}

// WriteFile is like os.WriteFile, but uses Replace.
func WriteFile(path string, content []byte, mode fs.FileMode) error {
	return Replace(path, mode, func(f *os.File) error {
		_, err := f.Write(content)
		return err
	})
}

// Rename renames a file or directory whose content is already durable, and syncs the directory of the new name.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	if runtime.GOOS == "windows" { // cannot sync a directory
		return nil
	}
	return Sync(filepath.Dir(to))
}

// Remove removes a file and syncs its directory. It does nothing if the file does not exist.
func Remove(path string) error {
	if err := os.Remove(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return Sync(filepath.Dir(path))
}

// Sync calls fsync on a file or directory.
func Sync(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

package planonly

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// segmentPages is the number of pages per segment file. It is PostgreSQL's default, which Apply verifies.
const segmentPages = 1 << 30 / pageSize

// headPages is the number of pages copied from an empty index other than a B-tree. Hash indexes need the most.
const headPages = 64

// storage is a relation on the server, with the number of its new file.
type storage struct {
	OID                  uint32
	Schema, Table, Index string
	Toast                bool
	Method, Path         string
	File                 uint32
}

// path returns the path of the new file, in the directory of the current one.
func (s *storage) path() string {
	return filepath.Join(filepath.Dir(s.Path), strconv.FormatUint(uint64(s.File), 10))
}

// createFiles creates the sparse segment files of a relation. Only the first pages of an index hold data.
func createFiles(dir string, s *storage, pages int64, levels int, checksums bool) error {
	var head []byte
	old := filepath.Join(dir, s.Path)
	info, err := os.Stat(old)
	if err != nil {
		return err
	}
	switch s.Method {
	case "", "heap":
	case "btree":
		head, err = firstPages(old, 1)
	default:
		head, err = firstPages(old, headPages)
	}
	if err != nil {
		return err
	}
	if s.Method == "btree" && levels >= 0 && len(head) > 0 {
		if head, err = emptyBTree(head, levels, checksums); err != nil {
			return fmt.Errorf("index %q: %w", s.Index, err)
		}
	}
	pages = max(pages, int64(len(head)/pageSize))
	for segment := int64(0); segment == 0 || segment*segmentPages < pages; segment++ {
		name := segmentName(filepath.Join(dir, s.path()), segment)
		if err := createSparseFile(name, info, min(pages-segment*segmentPages, segmentPages)*pageSize, head); err != nil {
			return err
		}
		head = nil
	}
	return nil
}

// firstPages reads the beginning of an index, without trailing zero pages.
func firstPages(path string, pages int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, pages*pageSize))
	used := len(bytes.TrimRight(head, "\x00"))
	return head[:min(len(head), (used+pageSize-1)/pageSize*pageSize)], err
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

// remove deletes all segments of relations, including the free space and visibility maps.
func remove(dir string, paths ...string) (errs error) {
	for _, path := range paths {
		for _, fork := range []string{"", "_fsm", "_vm"} {
			var err error
			for segment := int64(0); err == nil && path != ""; segment++ {
				err = os.Remove(segmentName(filepath.Join(dir, path+fork), segment))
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

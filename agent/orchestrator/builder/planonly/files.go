package planonly

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"strconv"

	"foreshadow/agent/orchestrator/host"
)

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
func createFiles(ctx context.Context, files host.Files, s *storage, pages int64, levels int, checksums bool) (err error) {
	var head []byte
	switch s.Method {
	case "", "heap":
	case "btree":
		head, err = firstPages(ctx, files, s.Path, 1)
	default:
		head, err = firstPages(ctx, files, s.Path, headPages)
	}
	if err != nil {
		return err
	}
	if s.Method == "btree" && levels >= 0 && len(head) > 0 {
		if head, err = emptyBTree(head, levels, checksums); err != nil {
			return fmt.Errorf("index %q: %w", s.Index, err)
		}
	}
	return files.CreateRelation(ctx, s.path(), max(pages*pageSize, int64(len(head))), head)
}

// firstPages reads the beginning of an index, without trailing zero pages.
func firstPages(ctx context.Context, files host.Files, path string, pages int64) ([]byte, error) {
	head, err := files.ReadHead(ctx, path, pages*pageSize)
	used := len(bytes.TrimRight(head, "\x00"))
	return head[:min(len(head), (used+pageSize-1)/pageSize*pageSize)], err
}

package iceberg

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/shadow/change"
)

// manifestFiles is the maximum number of data files per manifest.
const manifestFiles = 500

// add uploads a data file and the manifests of a new snapshot. The snapshot is not committed yet.
func (t *Table) add(ctx context.Context, file string, c *change.Range) (s snapshot, err error) {
	info, err := os.Stat(file)
	if err != nil {
		return s, err
	}
	name := fmt.Sprintf("data/%016x-%s.parquet", uint64(c.First), rand.Text())
	if err := t.Store.Put(ctx, name, file); err != nil {
		return s, err
	}
	s = snapshot{ID: newID(), Parent: t.state.CurrentSnapshot, Sequence: t.state.LastSequence + 1,
		At: max(time.Now().UnixMilli(), t.state.LastUpdated+1)}
	manifests, err := t.manifests(ctx, t.state.current())
	if err != nil {
		return s, err
	}
	if manifests, err = t.addToManifest(ctx, manifests, &s, dataFile(t.path(name), info.Size(), c), c.Rows); err != nil {
		return s, err
	}
	parent := "null"
	if s.Parent != 0 {
		parent = strconv.FormatInt(s.Parent, 10)
	}
	list, err := encodeAvro(manifestListSchema, map[string][]byte{"format-version": []byte("2"),
		"snapshot-id": fmt.Append(nil, s.ID), "sequence-number": fmt.Append(nil, s.Sequence),
		"parent-snapshot-id": []byte(parent)}, manifests)
	if err != nil {
		return s, fmt.Errorf("write a list of manifests: %w", err)
	}
	s.List, err = t.store(ctx, fmt.Sprintf("metadata/snap-%d.avro", s.ID), list)
	s.Summary = summary(manifests, c.Rows, info.Size())
	return s, err
}

// addToManifest adds a file to a rewritten last manifest, or to a new manifest if the last is full.
func (t *Table) addToManifest(
	ctx context.Context, manifests []manifestFile, s *snapshot, file map[string]any, rows int64,
) (_ []manifestFile, err error) {
	m := manifestFile{Sequence: s.Sequence, MinSequence: s.Sequence, Snapshot: s.ID, AddedFiles: 1, AddedRows: rows,
		Partitions: &[]any{}}
	var entries []manifestEntry
	if n := len(manifests) - 1; n >= 0 && manifests[n].AddedFiles+manifests[n].ExistingFiles < manifestFiles {
		old := manifests[n]
		if entries, err = readAvro[manifestEntry](ctx, t, old.Path); err != nil {
			return nil, err
		}
		for i, e := range entries { // only added entries can inherit
			entries[i] = manifestEntry{Status: statusExisting, Snapshot: cmp.Or(e.Snapshot, &old.Snapshot), File: e.File,
				Sequence: cmp.Or(e.Sequence, &old.Sequence), FileSequence: cmp.Or(e.FileSequence, &old.Sequence)}
			m.MinSequence = min(m.MinSequence, *entries[i].Sequence)
		}
		m.ExistingFiles, m.ExistingRows = old.AddedFiles+old.ExistingFiles, old.AddedRows+old.ExistingRows
		manifests = manifests[:n]
	}
	entries = append(entries, manifestEntry{Status: statusAdded, Snapshot: &s.ID, File: file})
	tableSchema, err := json.Marshal(columns)
	if err != nil {
		return nil, err
	}
	b, err := encodeAvro(manifestSchema, map[string][]byte{"format-version": []byte("2"), "content": []byte("data"),
		"schema": tableSchema, "schema-id": []byte("0"), "partition-spec": []byte("[]"), "partition-spec-id": []byte("0"),
	}, entries)
	if err != nil {
		return nil, fmt.Errorf("write a manifest: %w", err)
	}
	m.Length = int64(len(b))
	m.Path, err = t.store(ctx, fmt.Sprintf("metadata/%d.avro", s.ID), b)
	return append(manifests, m), err
}

// expire deletes the metadata that only expired snapshots need. Data files are kept.
func (t *Table) expire(ctx context.Context, expired []snapshot) error {
	for _, s := range expired {
		old, err := t.manifests(ctx, &s)
		if err != nil {
			return err
		}
		first, err := t.manifests(ctx, &t.state.Snapshots[0])
		if err != nil {
			return err
		}
		needed := map[string]bool{}
		for _, m := range first {
			needed[m.Path] = true
		}
		for _, m := range old {
			if !needed[m.Path] {
				if err := t.Store.Delete(ctx, t.object(m.Path)); err != nil {
					return err
				}
			}
		}
		if err := t.Store.Delete(ctx, t.object(s.List)); err != nil {
			return err
		}
	}
	return t.Store.Delete(ctx, stateName(t.version-keptSnapshots))
}

func (t *Table) manifests(ctx context.Context, s *snapshot) ([]manifestFile, error) {
	if s == nil {
		return nil, nil
	}
	return readAvro[manifestFile](ctx, t, s.List)
}

func (m *metadata) current() *snapshot {
	if len(m.Snapshots) == 0 {
		return nil
	}
	return &m.Snapshots[len(m.Snapshots)-1]
}

// store creates a small object and returns its path.
func (t *Table) store(ctx context.Context, name string, content []byte) (string, error) {
	_, ok, err := t.Store.Swap(ctx, name, content, "")
	if err == nil && !ok {
		err = fmt.Errorf("store %s: the object already exists", name)
	}
	return t.path(name), err
}

func (t *Table) path(name string) string   { return t.state.Location + "/" + name }
func (t *Table) object(path string) string { return strings.TrimPrefix(path, t.state.Location+"/") }

func newID() int64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return int64(binary.LittleEndian.Uint64(b[:])>>1 | 1)
}

func summary(manifests []manifestFile, rows, size int64) map[string]string {
	var files, all int64
	for _, m := range manifests {
		files += int64(m.AddedFiles + m.ExistingFiles)
		all += m.AddedRows + m.ExistingRows
	}
	return map[string]string{"operation": "append", "added-data-files": "1", "added-records": strconv.FormatInt(rows, 10),
		"added-files-size": strconv.FormatInt(size, 10), "total-data-files": strconv.FormatInt(files, 10),
		"total-records": strconv.FormatInt(all, 10)}
}

package iceberg

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/apache/iceberg-go"
)

// manifestFiles is the maximum number of data files per manifest.
const manifestFiles = 500

// add uploads a data file and the manifests of a new snapshot. The snapshot is not committed yet.
func (t *Table) add(ctx context.Context, file string, c *Changes) (s snapshot, err error) {
	info, err := os.Stat(file)
	if err != nil {
		return s, err
	}
	name := fmt.Sprintf("data/%016x-%s.parquet", uint64(c.First), rand.Text())
	if err := t.Store.Put(ctx, name, file); err != nil {
		return s, err
	}
	b, err := iceberg.NewDataFileBuilder(*iceberg.UnpartitionedSpec, iceberg.EntryContentData, t.path(name),
		iceberg.ParquetFile, nil, nil, nil, c.Rows, info.Size())
	if err != nil {
		return s, err
	}
	data := b.LowerBoundValues(bounds(c.From, uint64(c.First))).UpperBoundValues(bounds(c.To, uint64(c.Last))).Build()
	s = snapshot{ID: newID(), Parent: t.state.CurrentSnapshot, Sequence: t.state.LastSequence + 1,
		At: max(time.Now().UnixMilli(), t.state.LastUpdated+1)}
	manifests, err := t.manifests(ctx, t.state.current())
	if err != nil {
		return s, err
	}
	if manifests, err = t.addToManifest(ctx, manifests, s.ID, data); err != nil {
		return s, err
	}
	var list bytes.Buffer
	parent := &s.Parent
	if s.Parent == 0 {
		parent = nil
	}
	if err := iceberg.WriteManifestList(2, &list, s.ID, parent, &s.Sequence, 0, manifests); err != nil {
		return s, fmt.Errorf("write a list of manifests: %w", err)
	}
	s.List, err = t.store(ctx, fmt.Sprintf("metadata/snap-%d.avro", s.ID), list.Bytes())
	s.Summary = summary(manifests, c.Rows, info.Size())
	return s, err
}

// addToManifest adds a file to a rewritten last manifest, or to a new manifest if the last is full.
func (t *Table) addToManifest(ctx context.Context, manifests []iceberg.ManifestFile, id int64, data iceberg.DataFile) (
	[]iceberg.ManifestFile, error) {
	var b bytes.Buffer
	w, err := iceberg.NewManifestWriter(2, &b, *iceberg.UnpartitionedSpec, columns, id)
	if err != nil {
		return nil, err
	}
	if n := len(manifests) - 1; n >= 0 && manifests[n].AddedDataFiles()+manifests[n].ExistingDataFiles() < manifestFiles {
		old, err := t.read(ctx, t.object(manifests[n].FilePath()))
		if err != nil {
			return nil, err
		}
		entries, err := iceberg.ReadManifest(manifests[n], bytes.NewReader(old), true)
		if err != nil {
			return nil, fmt.Errorf("read a manifest: %w", err)
		}
		for _, e := range entries {
			if err := w.Existing(e); err != nil {
				return nil, err
			}
		}
		manifests = manifests[:n]
	}
	if err := w.Add(iceberg.NewManifestEntry(iceberg.EntryStatusADDED, &id, nil, nil, data)); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, fmt.Errorf("write a manifest: %w", err)
	}
	path, err := t.store(ctx, fmt.Sprintf("metadata/%d.avro", id), b.Bytes())
	if err != nil {
		return nil, err
	}
	m, err := w.ToManifestFile(path, int64(b.Len()))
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
			needed[m.FilePath()] = true
		}
		for _, m := range old {
			if !needed[m.FilePath()] {
				if err := t.Store.Delete(ctx, t.object(m.FilePath())); err != nil {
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

func (t *Table) manifests(ctx context.Context, s *snapshot) ([]iceberg.ManifestFile, error) {
	if s == nil {
		return nil, nil
	}
	b, err := t.read(ctx, t.object(s.List))
	if err != nil {
		return nil, err
	}
	all, err := iceberg.ReadManifestList(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("read a list of manifests: %w", err)
	}
	return all, nil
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

func summary(manifests []iceberg.ManifestFile, rows, size int64) map[string]string {
	var files, all int64
	for _, m := range manifests {
		files += int64(m.AddedDataFiles() + m.ExistingDataFiles())
		all += m.AddedRows() + m.ExistingRows()
	}
	return map[string]string{"operation": "append", "added-data-files": "1", "added-records": strconv.FormatInt(rows, 10),
		"added-files-size": strconv.FormatInt(size, 10), "total-data-files": strconv.FormatInt(files, 10),
		"total-records": strconv.FormatInt(all, 10)}
}

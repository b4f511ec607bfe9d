package iceberg

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"bytes"
	"compress/flate"
	_ "embed" // for go:embed
	"encoding/binary"
	"errors"
	"foreshadow/agent/shadow/change"
	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
	"io"
)

// manifestFiles is the maximum number of data files per manifest.
const manifestFiles = 500

// add uploads a data file and the manifests of a new snapshot. The snapshot is not committed yet.
func (t *Table) add(ctx context.Context, file string, c *change.Range) (s snapshot, err error) {
	info, err := os.Stat(file)
	if err != nil {
		return s, err
	}

	name := fmt.Sprintf("data/%016x-%016x.parquet", uint64(c.First), rand.Uint64())
	if err := t.Store.Put(ctx, name, file); err != nil {
		return s, err
	}
	s = snapshot{ID: rand.Int64() | 1, Parent: t.state.CurrentSnapshot, Sequence: t.state.LastSequence + 1,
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
	tableSchema, err := json.Marshal(newMetadata("", "").Schemas[0])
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

		var unused []string
		for _, m := range old {
			if !slices.ContainsFunc(first, func(needed manifestFile) bool { return needed.Path == m.Path }) {
				unused = append(unused, m.Path)
			}
		}

		for _, path := range append(unused, s.List) {
			if err := t.Store.Delete(ctx, t.object(path)); err != nil {
				return err
			}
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

// The Avro schemas of manifests and manifest lists, from version 2 of the Iceberg specification.
var (
	//go:embed manifest.avsc
	manifestSchema string
	//go:embed manifest_list.avsc
	manifestListSchema string
)

// manifestFile is a record of a manifest list. The table has no partitions and no deleted files.
type manifestFile struct {
	Path          string  `avro:"manifest_path"`
	Length        int64   `avro:"manifest_length"`
	Spec          int32   `avro:"partition_spec_id"`
	Content       int32   `avro:"content"`
	Sequence      int64   `avro:"sequence_number"`
	MinSequence   int64   `avro:"min_sequence_number"`
	Snapshot      int64   `avro:"added_snapshot_id"`
	AddedFiles    int32   `avro:"added_files_count"`
	ExistingFiles int32   `avro:"existing_files_count"`
	DeletedFiles  int32   `avro:"deleted_files_count"`
	AddedRows     int64   `avro:"added_rows_count"`
	ExistingRows  int64   `avro:"existing_rows_count"`
	DeletedRows   int64   `avro:"deleted_rows_count"`
	Partitions    *[]any  `avro:"partitions"`
	Key           *[]byte `avro:"key_metadata"`
}

// manifestEntry is a record of a manifest. A nil sequence number is inherited from the manifestFile.
type manifestEntry struct {
	Status       int32          `avro:"status"`
	Snapshot     *int64         `avro:"snapshot_id"`
	Sequence     *int64         `avro:"sequence_number"`
	FileSequence *int64         `avro:"file_sequence_number"`
	File         map[string]any `avro:"data_file"`
}

// The values of manifestEntry.Status.
const (
	statusExisting = 0
	statusAdded    = 1
)

// dataFile returns the data_file record for a Parquet file. The omitted fields are null.
func dataFile(path string, size int64, c *change.Range) map[string]any {
	return map[string]any{"content": 0, "file_path": path, "file_format": "PARQUET", "partition": map[string]any{},
		"record_count": c.Rows, "file_size_in_bytes": size,
		"lower_bounds": bounds(c.From, uint64(c.First)), "upper_bounds": bounds(c.To, uint64(c.Last))}
}

// bounds encodes a file's lower or upper bounds, which readers use to skip it.
func bounds(at time.Time, position uint64) []map[string]any {
	b := []map[string]any{{"key": lsn, "value": binary.LittleEndian.AppendUint64(nil, position)}}
	if at.IsZero() {
		return b
	}
	micros := binary.LittleEndian.AppendUint64(nil, uint64(at.UnixMicro()))
	return append(b, map[string]any{"key": commitTime, "value": micros})
}

// encodeAvro returns an Avro container file with the given header fields and records.
func encodeAvro[T any](schema string, header map[string][]byte, records []T) ([]byte, error) {
	parsed, err := avro.Parse(schema)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	w, err := ocf.NewWriter(&b, parsed, ocf.WithMetadata(header), ocf.WithCodec(ocf.DeflateCodec(flate.DefaultCompression)))
	if err != nil {
		return nil, err
	}
	for i := range records {
		err = errors.Join(err, w.Encode(&records[i]))
	}
	err = errors.Join(err, w.Close())
	return b.Bytes(), err
}

// readAvro returns the records of an Avro container file of the table.
func readAvro[T any](ctx context.Context, t *Table, path string) (records []T, err error) {
	b, err := t.read(ctx, t.object(path))
	if err != nil {
		return nil, err
	}
	r, err := ocf.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	defer func() { _ = r.Close() }() // it reads from memory
	for {
		var record T
		if err := r.Decode(&record); errors.Is(err, io.EOF) {
			return records, nil
		} else if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		records = append(records, record)
	}
}

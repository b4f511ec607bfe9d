package iceberg

import (
	"bytes"
	"compress/flate"
	"context"
	_ "embed" // for go:embed
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"foreshadow/agent/shadow/change"
)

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

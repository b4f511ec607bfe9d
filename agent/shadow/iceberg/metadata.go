package iceberg

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

// columns is the table's schema. The field IDs match those written by agent/shadow/changes.go.
var columns = schema{Type: "struct", Identifiers: []int{}, Fields: []field{
	{ID: commitTime, Name: "commit_time", Type: "timestamptz"},
	{ID: lsn, Name: "lsn", Type: "long"},
	{ID: 3, Name: "seq", Type: "long"},
	{ID: 4, Name: "xid", Type: "long"},
	{ID: 5, Name: "relation", Type: "string"},
	{ID: 6, Name: "transaction_type", Type: "string"},
	{ID: 7, Name: "primary_key", Type: "string"},
	{ID: 8, Name: "before", Type: "string"},
	{ID: 9, Name: "after", Type: "string"},
	{ID: 10, Name: "unknown_columns", Type: "string"},
	{ID: 11, Name: "schema_version", Type: "int"},
}}

type schema struct {
	Type        string  `json:"type"`
	Fields      []field `json:"fields"`
	ID          int     `json:"schema-id"`
	Identifiers []int   `json:"identifier-field-ids"`
}

type field struct {
	Type     string `json:"type"`
	ID       int    `json:"id"`
	Name     string `json:"name"`
	Required bool   `json:"required"`
}

const (
	commitTime = 1
	lsn        = 2
	lastColumn = 11
)

// metadata is a table metadata file in version 2 of the Iceberg specification.
type metadata struct {
	FormatVersion   int                `json:"format-version"`
	UUID            string             `json:"table-uuid"`
	Location        string             `json:"location"`
	LastSequence    int64              `json:"last-sequence-number"`
	LastUpdated     int64              `json:"last-updated-ms"`
	LastColumn      int                `json:"last-column-id"`
	CurrentSchema   int                `json:"current-schema-id"`
	Schemas         []schema           `json:"schemas"`
	DefaultSpec     int                `json:"default-spec-id"`
	Specs           []partitioning     `json:"partition-specs"`
	LastPartition   int                `json:"last-partition-id"`
	DefaultSort     int                `json:"default-sort-order-id"`
	Sorts           []sorting          `json:"sort-orders"`
	Properties      map[string]string  `json:"properties"`
	CurrentSnapshot int64              `json:"current-snapshot-id"`
	Refs            map[string]ref     `json:"refs"`
	Snapshots       []snapshot         `json:"snapshots"`
	SnapshotLog     []snapshotLogEntry `json:"snapshot-log"`
}

type partitioning struct {
	ID     int   `json:"spec-id"`
	Fields []int `json:"fields"`
}

type sorting struct {
	ID     int   `json:"order-id"`
	Fields []int `json:"fields"`
}

type ref struct {
	Snapshot int64  `json:"snapshot-id"`
	Type     string `json:"type"`
}

type snapshot struct {
	ID       int64             `json:"snapshot-id"`
	Parent   int64             `json:"parent-snapshot-id,omitempty"`
	Sequence int64             `json:"sequence-number"`
	At       int64             `json:"timestamp-ms"`
	List     string            `json:"manifest-list"`
	Summary  map[string]string `json:"summary"`
	Schema   int               `json:"schema-id"`
}

type snapshotLogEntry struct {
	Snapshot int64 `json:"snapshot-id"`
	At       int64 `json:"timestamp-ms"`
}

// Table properties that record where the next append continues.
const (
	positionProperty = "foreshadow.lsn"         // the last commit that is in the table
	timeProperty     = "foreshadow.commit-time" // its time; missing in tables from earlier releases
	streamProperty   = "foreshadow.stream"      // its stream; also missing in those tables
	systemProperty   = "foreshadow.system"      // the primary's system identifier
)

func (m *metadata) last() (c change.Range, err error) {
	position, err := strconv.ParseUint(m.Properties[positionProperty], 10, 64)
	c.Last, c.Stream = history.LSN(position), m.Properties[streamProperty]
	c.At, _ = time.Parse(time.RFC3339Nano, m.Properties[timeProperty])
	return c, err
}

func newMetadata(location, system string) *metadata {
	b := make([]byte, 16)
	_, _ = rand.Read(b)                  // never fails
	b[6], b[8] = b[6]&15|64, b[8]&63|128 // UUID version 4
	return &metadata{FormatVersion: 2, UUID: fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]),
		Location: location, LastColumn: lastColumn, Schemas: []schema{columns},
		Specs: []partitioning{{Fields: []int{}}}, LastPartition: 999, Sorts: []sorting{{Fields: []int{}}},
		Properties: map[string]string{systemProperty: system}}
}

// withSnapshot returns the metadata with one more snapshot, and the snapshots that this expires.
func (m *metadata) withSnapshot(s snapshot, c *change.Range) (next *metadata, expired []snapshot) {
	n := *m
	n.LastSequence, n.LastUpdated, n.CurrentSnapshot = s.Sequence, s.At, s.ID
	n.Refs = map[string]ref{"main": {s.ID, "branch"}}
	n.Properties = map[string]string{systemProperty: m.Properties[systemProperty],
		positionProperty: strconv.FormatUint(uint64(c.Last), 10), streamProperty: c.Stream}
	if !c.At.IsZero() {
		n.Properties[timeProperty] = c.At.UTC().Format(time.RFC3339Nano)
	}
	n.Snapshots = append(append([]snapshot(nil), m.Snapshots...), s)
	if over := len(n.Snapshots) - keptSnapshots; over > 0 {
		expired, n.Snapshots = n.Snapshots[:over], n.Snapshots[over:]
	}
	n.SnapshotLog = nil
	for _, s := range n.Snapshots {
		n.SnapshotLog = append(n.SnapshotLog, snapshotLogEntry{s.ID, s.At})
	}
	return &n, expired
}

package archive

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"foreshadow/agent/shadow/table"
	"foreshadow/cluster/durable"
	"foreshadow/sql/history"
)

// format is the directory format that this release writes; see docs/reference/formats.md. Later formats are rejected.
const format = 8

const ManifestName = "manifest.json"

// Manifest lists the sealed files: a checkpoint, if any, and the segments that follow it, in order.
type Manifest struct {
	Format     int
	Shadow     string // identifies the shadow, so that segments are not mixed up
	Checkpoint *Checkpoint
	Segments   []Segment
	Values     []File `json:",omitempty"` // sealed files of large values
	Place      Place  // everything up to this place is sealed
	SealedAt   time.Time
	// Common is the last Place known to be in both the local archive and object storage. Copied is the SealedAt of the
	// last manifest whose upload was started, whether or not the upload succeeded.
	Common *Place    `json:",omitempty"`
	Copied time.Time `json:",omitzero"`
}

// Has reports whether the local history contains all of a stored copy's history.
func (m *Manifest) Has(stored *Manifest) bool {
	return !stored.Place.Beyond(m.Common) || stored.SealedAt.Equal(m.Copied)
}

// Place is a point in the shadow's history. N and Aside number the last main and measurement journal records.
type Place struct {
	N, Aside              int64
	Commit, Proof, End    history.LSN
	Time                  time.Time
	Looked                table.Mark
	Changes, Transactions int64
	Expired               int64 `json:",omitempty"` // record number of the last expiry
}

// Last returns the LSN of the last stored transaction or message. For a message, older releases stored its end LSN (a
// multiple of eight). The next commit may begin there, so Last subtracts one.
func (p *Place) Last() history.LSN {
	if p.Commit > p.Proof && p.Commit%8 == 0 {
		return p.Commit - 1
	}
	return p.Commit
}

// Beyond reports whether p includes records that o lacks.
func (p *Place) Beyond(o *Place) bool { return p.N > o.N || p.Aside > o.Aside }

// File describes a file in the segment directory.
type File struct {
	Name   string
	Rows   int64
	Bytes  int64
	SHA256 string
}

// Segment holds the journal records after From and the measurement records after FromAside, up to Place.
type Segment struct {
	File
	From, FromAside int64
	Place           Place
	Copies          []File `json:",omitempty"` // files of the table copies that it references
	Level           int    `json:",omitempty"` // number of times it was merged
}

// Checkpoint holds the whole shadow at a Place. Log is the change log, in files that later checkpoints may reuse.
type Checkpoint struct {
	Place  Place
	Log    []File
	Tables map[string]File
	Values int64 `json:",omitempty"` // total bytes of large values
	// Purged and PurgedAt are the record number and time at which expired data was last purged from the files.
	Purged   int64     `json:",omitempty"`
	PurgedAt time.Time `json:",omitzero"`

	suffix string // distinguishes its file names from those of an earlier checkpoint at the same place
}

// purgeDue reports whether the files contain expired data, and the last purge is at least an interval ago.
func (m *Manifest) purgeDue(interval time.Duration) bool {
	purged, at := int64(0), time.Time{}
	if m.Checkpoint != nil {
		purged, at = m.Checkpoint.Purged, m.Checkpoint.PurgedAt
	}
	return m.Place.Expired > purged && time.Since(at).Abs() >= interval // the clock may have been ahead
}

// checkpointSizes returns the bytes added since the last checkpoint, and the threshold for writing a new checkpoint.
// The threshold is half the size of the new checkpoint, which bounds write amplification.
func (m *Manifest) checkpointSizes() (segments, base int64) {
	for i := range m.Segments {
		segments, base = segments+m.Segments[i].Bytes, base+Size(m.Segments[i].Copies)
	}
	segments += Size(m.Values) // new values may have replaced others
	if c := m.Checkpoint; c != nil {
		segments, base = segments-c.Values, base+c.Values+Size(c.Files())-Size(c.Log)
	}
	return segments, base / 2
}

// Size returns the total bytes of files.
func Size(files []File) (bytes int64) {
	for _, f := range files {
		bytes += f.Bytes
	}
	return bytes
}

// Files lists the checkpoint's files. c may be nil.
func (c *Checkpoint) Files() []File {
	if c == nil {
		return nil
	}
	out := slices.Clone(c.Log)
	for _, name := range slices.Sorted(maps.Keys(c.Tables)) {
		out = append(out, c.Tables[name])
	}
	return out
}

// Files lists every file that a manifest needs.
func (m *Manifest) Files() []File {
	out := m.Checkpoint.Files()
	for i := range m.Segments {
		out = append(append(out, m.Segments[i].Copies...), m.Segments[i].File)
	}
	return append(out, m.Values...)
}

// Read reads a directory's manifest. It returns nil if there is none.
func Read(dir string) (*Manifest, error) {
	b, err := os.ReadFile(filepath.Join(dir, ManifestName))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the segments' manifest: %w", err)
	}
	return Decode(b, filepath.Join(dir, ManifestName))
}

// Decode is the reverse of Encode. where names the source in errors.
func Decode(b []byte, where string) (*Manifest, error) {
	var signed signedManifest
	if err := json.Unmarshal(b, &signed); err != nil {
		return nil, fmt.Errorf("read the segments' manifest %s: %w", where, err)
	}
	if sum := sha256.Sum256(signed.Manifest); hex.EncodeToString(sum[:]) != signed.SHA256 {
		return nil, fmt.Errorf("the segments' manifest %s is damaged: its checksum is wrong", where)
	}
	m := &Manifest{}
	if err := json.Unmarshal(signed.Manifest, m); err != nil {
		return nil, fmt.Errorf("read the segments' manifest: %w", err)
	}
	if m.Format < 1 || m.Format > format {
		return nil, fmt.Errorf("the segments have format %d, this version reads 1 to %d", m.Format, format)
	}
	return m, m.chained()
}

type signedManifest struct {
	SHA256   string
	Manifest json.RawMessage
}

// chained checks that no segment is missing after the checkpoint.
func (m *Manifest) chained() error {
	var at Place
	if m.Checkpoint != nil {
		at = m.Checkpoint.Place
	}
	for i := range m.Segments {
		s := &m.Segments[i]
		if s.From > at.N || s.FromAside > at.Aside || i > 0 && (s.From != at.N || s.FromAside != at.Aside) {
			return fmt.Errorf("segment %s does not follow what comes before it: a segment is missing", s.Name)
		}
		at = s.Place
	}
	if m.Place.N < at.N || m.Place.Aside < at.Aside {
		return errors.New("the manifest ends before its last segment")
	}
	return nil
}

// Encode returns the contents of the manifest file.
func (m *Manifest) Encode() ([]byte, error) {
	inner, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(inner)
	return json.Marshal(signedManifest{SHA256: hex.EncodeToString(sum[:]), Manifest: inner})
}

// Upgrade sets the current format, so that earlier releases reject the directory. Call it before writing newer files.
func (m *Manifest) Upgrade(dir string) error {
	if m.Format == format {
		return nil
	}
	m.Format = format
	return m.Write(dir)
}

// Write atomically and durably replaces a directory's manifest.
func (m *Manifest) Write(dir string) error {
	b, err := m.Encode()
	if err != nil {
		return err
	}
	if err := durable.WriteFile(filepath.Join(dir, ManifestName), b, 0o600); err != nil {
		return fmt.Errorf("write the segments' manifest: %w", err)
	}
	return nil
}

func (m *Manifest) clone() *Manifest {
	c := *m
	c.Segments, c.Values = slices.Clone(m.Segments), slices.Clone(m.Values)
	return &c
}

// New returns the manifest of a new shadow.
func New() *Manifest {
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails
	return &Manifest{Format: format, Shadow: hex.EncodeToString(id[:])}
}

// finish syncs and renames a file that DuckDB wrote, and sets its size and checksum.
func finish(dir string, f *File) error {
	tmp := filepath.Join(dir, f.Name+".new")
	h, err := os.OpenFile(tmp, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	f.Bytes, f.SHA256, err = digest(h)
	if err = errors.Join(err, h.Sync(), h.Close()); err != nil {
		return err
	}
	return durable.Rename(tmp, filepath.Join(dir, f.Name))
}

func digest(r io.Reader) (int64, string, error) {
	h := sha256.New()
	n, err := io.Copy(h, r)
	return n, hex.EncodeToString(h.Sum(nil)), err
}

// Verify checks the file's size and checksum.
func (f *File) Verify(dir string) error {
	name := filepath.Join(dir, f.Name)
	h, err := os.Open(name)
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("segment %s is missing", name)
	}
	if err != nil {
		return fmt.Errorf("read segment %s: %w", name, err)
	}
	defer h.Close()
	return f.Compare(h, name)
}

// Compare checks the size and checksum of a copy of the file. where names the copy in errors.
func (f *File) Compare(r io.Reader, where string) error {
	n, sum, err := digest(r)
	if err != nil {
		return fmt.Errorf("read segment %s: %w", where, err)
	}
	if n != f.Bytes || sum != f.SHA256 {
		return fmt.Errorf("segment %s is damaged: it has %d bytes with checksum %.12s, the manifest says %d with "+
			"%.12s", where, n, sum, f.Bytes, f.SHA256)
	}
	return nil
}

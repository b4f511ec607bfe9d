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
	"foreshadow/sql/history"
)

// format is what the shadow's folder has once this release uses it; docs/formats.md lists the others. All up to it are
// read, a later one is refused.
const format = 6

const ManifestName = "manifest.json"

// Manifest says what is sealed: a checkpoint, if there is one yet, and the segments that follow it, in order. A file
// counts only once it stands here.
type Manifest struct {
	Format     int
	Shadow     string // names the shadow, so that its segments are not mixed with another one's
	Checkpoint *Checkpoint
	Segments   []Segment
	Values     []File `json:",omitempty"` // the large values of what is sealed
	Place      Place  // up to where everything is sealed
	SealedAt   time.Time
	// the last state that this history surely has in common with its copy in an object storage, and when the state was
	// sealed that was copied last: whether it got there is not known
	Common *Place    `json:",omitempty"`
	Copied time.Time `json:",omitzero"`
}

// Has says whether a folder's history has all of a copy's.
func (m *Manifest) Has(stored *Manifest) bool {
	return !stored.Place.Beyond(m.Common) || stored.SealedAt.Equal(m.Copied)
}

// Place is a state of the shadow: its position, and the last numbers of the journal's two parts.
type Place struct {
	N, Aside              int64
	Commit, Proof, End    history.LSN
	Time                  time.Time
	Looked                table.Mark
	Changes, Transactions int64
	Expired               int64 `json:",omitempty"` // the number in the journal at which something expired last
}

// Last is the position of the last transaction or message that is stored. An older folder can have a message's end
// there, a multiple of eight, where the next commit may begin.
func (p *Place) Last() history.LSN {
	if p.Commit > p.Proof && p.Commit%8 == 0 {
		return p.Commit - 1
	}
	return p.Commit
}

// Beyond says that a place has something that another one lacks.
func (p *Place) Beyond(o *Place) bool { return p.N > o.N || p.Aside > o.Aside }

// File is a file beside the manifest.
type File struct {
	Name   string
	Rows   int64
	Bytes  int64
	SHA256 string
}

// Segment is a stretch of the journal: the numbers after From, and those of its other part after FromAside, up to
// Place.
type Segment struct {
	File
	From, FromAside int64
	Place           Place
	Copies          []File `json:",omitempty"` // of the loads in it
	Level           int    `json:",omitempty"` // how often it was merged
}

// Checkpoint is everything that the shadow held at a Place. Log holds the change log up to it, in files that later
// checkpoints keep.
type Checkpoint struct {
	Place  Place
	Log    []File
	Tables map[string]File
	Values int64 `json:",omitempty"` // bytes of all large values then
	// the number in the journal at which files were last rid of all that had expired, and when that was done
	Purged   int64     `json:",omitempty"`
	PurgedAt time.Time `json:",omitzero"`
}

// purgeAfter is for how long files may have what has expired: a checkpoint without it writes all of the history.
const purgeAfter = 24 * time.Hour

// purgeDue says that files may have had something that has expired for long enough.
func (m *Manifest) purgeDue(now time.Time) bool {
	purged, at := int64(0), time.Time{}
	if m.Checkpoint != nil {
		purged, at = m.Checkpoint.Purged, m.Checkpoint.PurgedAt
	}
	return m.Place.Expired > purged && now.Sub(at).Abs() >= purgeAfter // the clock can have been ahead
}

// worth is how many bytes of segments are worth another checkpoint: half of what one would write anew, so that what
// is written stays within a small multiple of what came.
func (m *Manifest) worth() (segments, base int64) {
	for i := range m.Segments {
		segments += m.Segments[i].Bytes
		for _, f := range m.Segments[i].Copies {
			base += f.Bytes
		}
	}
	for _, f := range m.Values { // those that came since may have taken the place of others
		segments += f.Bytes
	}
	if m.Checkpoint != nil {
		for _, f := range m.Checkpoint.Tables {
			base += f.Bytes
		}
		segments, base = segments-m.Checkpoint.Values, base+m.Checkpoint.Values
	}
	return segments, base / 2
}

// size is how many bytes the files have, 0 without a checkpoint.
func (c *Checkpoint) size() (bytes int64) {
	if c == nil {
		return 0
	}
	for _, f := range c.Files() {
		bytes += f.Bytes
	}
	return bytes
}

// Files lists those of a checkpoint.
func (c *Checkpoint) Files() []File {
	out := slices.Clone(c.Log)
	for _, name := range slices.Sorted(maps.Keys(c.Tables)) {
		out = append(out, c.Tables[name])
	}
	return out
}

// Files lists every file that a manifest needs.
func (m *Manifest) Files() []File {
	var out []File
	if m.Checkpoint != nil {
		out = m.Checkpoint.Files()
	}
	for i := range m.Segments {
		out = append(append(out, m.Segments[i].Copies...), m.Segments[i].File)
	}
	return append(out, m.Values...)
}

// Read reads the manifest of a folder; nil means that there is none.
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

// Decode reads what Encode wrote; errors tell where it stood.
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

// signedManifest is the manifest's file.
type signedManifest struct {
	SHA256   string
	Manifest json.RawMessage
}

// chained sees that nothing is missing between the checkpoint and the end.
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

// Encode gives the manifest's file.
func (m *Manifest) Encode() ([]byte, error) {
	inner, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(inner)
	return json.Marshal(signedManifest{SHA256: hex.EncodeToString(sum[:]), Manifest: inner})
}

// Upgrade has earlier releases refuse the folder, which must come before anything in it has a form that they do not know.
func (m *Manifest) Upgrade(dir string) error {
	if m.Format == format {
		return nil
	}
	m.Format = format
	return m.Write(dir)
}

// Write replaces the manifest of a folder. When it returns, the new one is durable.
func (m *Manifest) Write(dir string) error {
	b, err := m.Encode()
	if err != nil {
		return err
	}
	name := filepath.Join(dir, ManifestName)
	if err := writeDurable(name+".new", b); err != nil {
		return fmt.Errorf("write the segments' manifest: %w", err)
	}
	if err := os.Rename(name+".new", name); err != nil {
		return fmt.Errorf("write the segments' manifest: %w", err)
	}
	return SyncDir(dir)
}

// copyOf is a manifest that can be changed without changing this one.
func (m *Manifest) copyOf() *Manifest {
	c := *m
	c.Segments, c.Values = slices.Clone(m.Segments), slices.Clone(m.Values)
	return &c
}

// New is the manifest of a shadow of which nothing is sealed yet.
func New() *Manifest {
	var id [16]byte
	_, _ = rand.Read(id[:]) // it never fails
	return &Manifest{Format: format, Shadow: hex.EncodeToString(id[:])}
}

func writeDurable(name string, b []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// SyncDir makes renamed files of a folder durable.
func SyncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// finish makes a file that DuckDB wrote durable under its name, and tells its size and checksum.
func finish(dir string, f *File) error {
	tmp := filepath.Join(dir, f.Name+".new")
	h, err := os.OpenFile(tmp, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	err = h.Sync()
	if err == nil {
		f.Bytes, f.SHA256, err = digest(h)
	}
	if err = errors.Join(err, h.Close()); err != nil {
		return err
	}
	if err := os.Rename(tmp, filepath.Join(dir, f.Name)); err != nil {
		return err
	}
	return SyncDir(dir)
}

func digest(r io.Reader) (int64, string, error) {
	h := sha256.New()
	n, err := io.Copy(h, r)
	return n, hex.EncodeToString(h.Sum(nil)), err
}

// Verify reads a file whole and compares it with what the manifest says.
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

// Compare reads a copy of the file to its end; errors tell where it stood.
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

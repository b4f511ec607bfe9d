// Package offsite keeps a copy of the shadow's archive in object storage, from which a lost host can be restored. The
// shadow runs it and interprets the files; the caller supplies the Store.
package offsite

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
)

// Store is a location in object storage.
type Store interface {
	// Put uploads a file atomically.
	Put(ctx context.Context, name, file string) error
	// Read opens an object and returns a tag that changes with its content. A missing object is fs.ErrNotExist.
	Read(ctx context.Context, name string) (io.ReadCloser, string, error)
	// Swap replaces the object if it has the tag, or creates it if tag is empty. ok is false if the object has changed.
	Swap(ctx context.Context, name string, content []byte, tag string) (now string, ok bool, err error)
	Delete(ctx context.Context, name string) error
	List(ctx context.Context) (names []string, err error)
	String() string
}

// Options configures a Copy.
type Options struct {
	Store    Store
	Interval time.Duration // interval between uploads; 0 = one minute
	// System returns the primary's system identifier, if known. Another primary's history is not restored.
	System func() string
	// ReadOnly reports whether the location may be another agent's, and must not be changed. It may be nil.
	ReadOnly func() bool
	// Thin removes local checkpoint files after their upload. A rebuild fetches them again.
	Thin   bool
	Log    *slog.Logger
	OnStep func(string) // crash point for tests; may be nil
}

// Copy is the archive's copy in a location with a single writer. The stored manifest names the writer. Another agent
// may take over the location when the writer has released it or stopped updating it.
type Copy struct {
	Options
	writer string // identifies this process

	mu         sync.Mutex // held while the storage is changed
	tag        string     // tag of the last manifest written; empty unless this process owns the location
	stored     map[string]bool
	remoteOnly []string // stored objects that have no local copy
	rival      rival
	system     string // the primary's system identifier in the stored manifest

	keeping atomic.Int32 // active calls of KeepLocal
	status  atomic.Pointer[Status]
}

// rival is another writer's manifest tag, and when it was first seen.
type rival struct {
	tag   string
	since time.Time
}

// Status describes the progress of the copy.
type Status struct {
	Sealed  history.LSN // LSN up to which a lost host could be restored
	At      time.Time   // when that was sealed; zero while nothing is stored
	Problem error       // error of the last attempt, if any
}

// missedHeartbeats is the number of intervals without an update after which a writer counts as gone.
const missedHeartbeats = 3

// New returns a Copy without contacting the storage.
func New(o Options) *Copy {
	o.Interval = cmp.Or(max(o.Interval, 0), time.Minute)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.System == nil {
		o.System = func() string { return "" }
	}
	if o.ReadOnly == nil {
		o.ReadOnly = func() bool { return false }
	}
	if o.OnStep == nil {
		o.OnStep = func(string) {}
	}
	return &Copy{Options: o, writer: rand.Text(), stored: map[string]bool{}}
}

// Status returns the status after the last attempt.
func (c *Copy) Status() Status { return *cmp.Or(c.status.Load(), &Status{}) }

// Run uploads sealed history periodically until ctx ends. Storage failures do not affect the rest of the agent.
func (c *Copy) Run(ctx context.Context, a *archive.Archive) {
	for again := true; again; again = pace.Sleep(ctx, c.Interval) {
		for c.ReadOnly() {
			if !pace.Sleep(ctx, time.Second) {
				return
			}
		}
		if err := c.Update(ctx, a); err != nil && ctx.Err() == nil {
			c.Log.Warn("could not copy the history to object storage; retrying", "place", c.Store.String(), "error", err)
		}
	}
}

// Leave uploads the sealed history and releases the location, so that another agent can take it immediately.
func (c *Copy) Leave(ctx context.Context, a *archive.Archive) error {
	if c.ReadOnly() {
		return nil
	}
	if err := c.Update(ctx, a); err != nil && !errors.Is(err, errOffloadedLost) {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	_, m, _, err := c.head(ctx)
	if err != nil {
		return err
	}
	return c.write(ctx, m, true)
}

// KeepLocal suspends Thin until release is called.
func (c *Copy) KeepLocal() (release func()) {
	c.keeping.Add(1)
	return func() { c.keeping.Add(-1) }
}

// Update uploads the sealed history.
func (c *Copy) Update(ctx context.Context, a *archive.Archive) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	m, release := a.Hold()
	defer release()
	s := c.Status()
	if s.Problem = c.update(ctx, a, m); s.Problem == nil {
		s.Sealed, s.At = m.Place.End, m.SealedAt
		s.Problem = c.checkOffloaded()
	}
	c.status.Store(&s)
	return s.Problem
}

func (c *Copy) update(ctx context.Context, a *archive.Archive, m *archive.Manifest) error {
	if c.ReadOnly() {
		return errors.New("the agent does not change object storage while its history is open only for reading")
	}
	last, err := c.acquire(ctx, a, m)
	if err != nil {
		return err
	}
	away, err := a.Away()
	if err != nil {
		return err
	}

	needed := map[string]bool{}
	c.remoteOnly = nil
	for _, f := range away {
		needed[object(&f)], c.remoteOnly = true, append(c.remoteOnly, object(&f))
	}
	for _, f := range m.Files() {
		needed[object(&f)] = true
	}

	if err := c.withHeartbeat(ctx, last, func(ctx context.Context) error { return c.putAll(ctx, a, m) }); err != nil {
		return err
	}
	c.OnStep("stored")
	common := a.Manifest().Common
	if last != nil {
		common = &last.Place
	}
	if err := a.Share(common, m.SealedAt); err != nil {
		return err
	}

	if err := c.write(ctx, m, false); err != nil {
		return err
	}
	c.OnStep("named")
	if c.Thin && c.keeping.Load() == 0 && m.Checkpoint != nil {
		for _, f := range m.Checkpoint.Files() {
			if err := os.Remove(filepath.Join(a.Dir, f.Name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("remove a checkpoint that is stored: %w", err)
			}
		}
	}

	for name := range c.stored {
		if !needed[name] {
			if err := c.Store.Delete(ctx, name); err != nil {
				return err
			}
			delete(c.stored, name)
		}
	}
	return nil
}

// noteLostObjects compares the stored objects with a listing, because a lifecycle rule or a person can delete them.
func (c *Copy) noteLostObjects(ctx context.Context) error {
	names, err := c.Store.List(ctx)
	if err != nil {
		return err
	}
	listed := make(map[string]bool, len(names))
	for _, name := range names {
		listed[name] = true
	}

	before := len(c.stored)
	maps.DeleteFunc(c.stored, func(name string, _ bool) bool { return !listed[name] })
	if lost := before - len(c.stored); lost > 0 {
		c.Log.Warn("objects are missing from the object storage; uploading them again", "objects", lost)
	}
	for _, name := range c.remoteOnly {
		if listed[name] { // an administrator may have restored it
			c.stored[name] = true
		}
	}
	return nil
}

// checkOffloaded fails if an object is missing that cannot be uploaded again.
func (c *Copy) checkOffloaded() error {
	for _, name := range c.remoteOnly {
		if !c.stored[name] {
			return fmt.Errorf("%w: restore %s%s, and check the bucket's lifecycle rules", errOffloadedLost, c.Store, name)
		}
	}
	return nil
}

var errOffloadedLost = errors.New("offloaded history is missing and has no local copy")

// putAll uploads the files of a manifest that are not stored yet.
func (c *Copy) putAll(ctx context.Context, a *archive.Archive, m *archive.Manifest) error {
	if err := c.noteLostObjects(ctx); err != nil {
		return err
	}

	lost := c.recoverLostValues(ctx, a)
	for _, f := range m.Files() {
		if c.stored[object(&f)] || lost[f.Name] {
			continue
		}
		err := c.put(ctx, a.Dir, &f)
		if err != nil && f.Large() && a.Values().Check(&f) {
			continue // upload the rest of the history anyway
		}
		if errors.Is(err, fs.ErrNotExist) && c.Thin { // the file was lost, or uploaded to a different storage
			return errors.Join(errors.New("the last checkpoint exists neither locally nor in object storage: writing a new one"),
				a.FullCheckpoint(ctx))
		}
		if err != nil {
			return err
		}
		c.stored[object(&f)] = true
	}
	return nil
}

// recoverLostValues fetches locally lost files of large values, and returns the names of those that stay lost.
func (c *Copy) recoverLostValues(ctx context.Context, a *archive.Archive) (lost map[string]bool) {
	lost = map[string]bool{}
	for _, f := range a.Values().Lost() {
		lost[f.Name] = true
		if !c.stored[object(&f)] {
			continue
		}
		err := c.fetch(ctx, &f, filepath.Join(a.Dir, f.Name))
		if err == nil {
			err = a.Values().Found(f)
		}
		if err == nil {
			delete(lost, f.Name)
		} else if ctx.Err() == nil {
			c.Log.Warn("could not fetch lost large values from object storage; retrying", "error", err)
		}
	}
	return lost
}

// Add uploads files that will have no local copy, and then calls commit. The manifest lists them by then, so an agent
// that takes over the location keeps them.
func (c *Copy) Add(ctx context.Context, dir string, files []archive.File, commit func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(files) == 0 {
		return commit()
	}

	_, m, tag, err := c.head(ctx)
	if err != nil {
		return err
	}
	if c.tag == "" || tag != c.tag {
		return errors.New("this agent does not own the object storage location yet")
	}

	err = c.withHeartbeat(ctx, m, func(ctx context.Context) error {
		for i := range files {
			if err := c.put(ctx, dir, &files[i]); err != nil {
				return err
			}
			c.stored[object(&files[i])] = true
		}
		return nil
	})
	if err != nil {
		return err
	}

	for i := range files {
		c.remoteOnly = append(c.remoteOnly, object(&files[i]))
	}
	if err := c.write(ctx, m, false); err != nil {
		return err
	}
	c.OnStep("added")
	return commit()
}

// object returns a file's object name. It includes the checksum, so that files of different agents cannot collide.
func object(f *archive.File) string { return fmt.Sprintf("%.16s-%s", f.SHA256, f.Name) }

// minTransferRate is the transfer rate in bytes per second below which a request times out.
const minTransferRate = 100_000

func transferTimeout(ctx context.Context, f *archive.File) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, time.Minute+time.Duration(f.Bytes/minTransferRate)*time.Second)
}

// put uploads a file and verifies it by reading it back.
func (c *Copy) put(ctx context.Context, dir string, f *archive.File) error {
	ctx, cancel := transferTimeout(ctx, f)
	defer cancel()
	if err := c.Store.Put(ctx, object(f), filepath.Join(dir, f.Name)); err != nil {
		return err
	}
	c.OnStep("put")
	return c.read(ctx, f, io.Discard)
}

// read copies an object to w and verifies its checksum.
func (c *Copy) read(ctx context.Context, f *archive.File, w io.Writer) error {
	r, _, err := c.Store.Read(ctx, object(f))
	if err != nil {
		return err
	}
	defer r.Close()
	return f.Compare(io.TeeReader(r, w), c.Store.String()+object(f))
}

// head is the root object of a location: the archive's manifest and its writer.
type head struct {
	Writer   string
	Host     string
	At       time.Time
	Released bool            `json:",omitempty"` // the writer has shut down
	System   string          `json:",omitempty"` // the primary's system identifier
	Archive  json.RawMessage `json:",omitempty"` // the manifest file; empty before the first upload
	Only     []string        `json:",omitempty"` // objects that have no local copy
}

const headName = archive.ManifestName

// head reads the head. If there is none, h and tag are empty.
func (c *Copy) head(ctx context.Context) (h head, m *archive.Manifest, tag string, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	r, tag, err := c.Store.Read(ctx, headName)
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil, "", nil
	}
	if err != nil {
		return h, nil, "", err
	}
	defer r.Close()
	where := c.Store.String() + headName
	if err := json.NewDecoder(r).Decode(&h); err != nil {
		return h, nil, "", fmt.Errorf("read %s: %w", where, err)
	}
	c.system = h.System
	if h.Archive != nil {
		m, err = archive.Decode(h.Archive, where)
	}
	return h, m, tag, err
}

// write replaces the head. After an error, the write may have succeeded anyway; the next read shows it.
func (c *Copy) write(ctx context.Context, m *archive.Manifest, released bool) error {
	host, _ := os.Hostname()
	h := head{Writer: c.writer, Host: host, At: time.Now().UTC(), Released: released, Only: c.remoteOnly,
		System: cmp.Or(c.System(), c.system)}
	if m != nil {
		stored := *m
		stored.Common, stored.Copied = nil, time.Time{} // local state only
		var err error
		if h.Archive, err = stored.Encode(); err != nil {
			return err
		}
	}

	b, err := json.Marshal(h)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	tag, ok, err := c.Store.Swap(ctx, headName, b, c.tag)
	if err != nil {
		return err
	}
	if !ok {
		c.tag = ""
		return errTaken
	}
	c.tag = tag
	return nil
}

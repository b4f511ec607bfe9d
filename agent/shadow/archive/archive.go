// Package archive keeps the shadow a second time, in checksummed Parquet files apart from DuckDB's own: a checkpoint
// of everything, and segments with what came since. It writes and deletes these files and says what is durable in
// them. What the records mean is the affair of agent/shadow, which rebuilds its DuckDB file from them.
package archive

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// Bounds of sealing.
const (
	sealBytes     = 64 << 20  // of the journal, before its time
	MergeSegments = 32        // of one level become one of the next
	mergeBytes    = 256 << 20 // above which segments stay as they are
)

// Source is the database that is archived. Its methods may be called by several goroutines at once.
type Source interface {
	Connect() (*duckdb.Conn, error)
	// Place is where the database stands in the connection's transaction; aside is the least number of the journal's
	// other part.
	Place(c *duckdb.Conn, aside int64) (Place, error)
	// Records is the SELECT of the changes and the journal's records after a place.
	Records(after Place) string
	// Named gives the files that the journal names after a number: those of copies, and those of large values.
	Named(c *duckdb.Conn, after int64) (copies, values []File, err error)
	// Log lists the parts of the change log after a place, the beginning if it is zero, up to another one.
	Log(after, upTo Place) []table.Export
	// Snapshot begins a transaction, and tells what it holds besides the log; it is nil while a large transaction is
	// open.
	Snapshot(c *duckdb.Conn) (*Snapshot, error)
	// Away lists the files that are only in an object storage.
	Away() ([]File, error)
	// Forget removes the journal's records up to a place, which are sealed.
	Forget(upTo Place) error
}

// Snapshot is what the database holds at one moment, besides the log.
type Snapshot struct {
	Tables []table.Export
	Values []File // of large values
	// the SELECTs of all references to them, of which a value may have several; none where a copy is under way, whose
	// rows have references too
	References []string
}

// Options says when files are written.
type Options struct {
	Dir        string
	Seal       time.Duration // how often
	Checkpoint int64         // bytes of segments that are worth a checkpoint, at least
	MinFree    int64         // bytes of the disk that capture needs; checkpoints and merges leave a quarter more
	Log        *slog.Logger
	OnStep     func(string) // tests stop the process here; nil does nothing
}

// Archive writes the files. Its methods may be called by several goroutines at once.
type Archive struct {
	Options
	source Source
	values atomic.Pointer[Values]

	mu       sync.Mutex               // held by whoever replaces the manifest
	manifest atomic.Pointer[Manifest] // what is durable

	// there are no segments that the shadow could be rebuilt from, until the next checkpoint
	bare          atomic.Bool
	lowered       atomic.Pointer[lowered]
	grown         atomic.Int64 // about how many bytes the journal took since the last seal
	checkpointing atomic.Bool
	unsealed      atomic.Pointer[error]   // of the last seal
	failed        atomic.Pointer[failure] // the last checkpoint, if it did
	exporting     sync.Mutex              // held while a checkpoint is written
	hurry         chan struct{}
	parts         sync.WaitGroup

	holding sync.Mutex
	holders int      // who reads files that the manifest named
	dropped []string // files to remove once nobody does
}

// lowered is a position beyond which nothing that was sealed counts.
type lowered struct {
	to     history.LSN
	stored bool
}

// Open gives the archive of a folder, which does nothing before Start.
func Open(o Options, source Source) *Archive {
	if o.OnStep == nil {
		o.OnStep = func(string) {}
	}
	a := &Archive{Options: o, source: source, hurry: make(chan struct{}, 1)}
	a.values.Store(newValues(&a.Options))
	return a
}

// Start goes on from a manifest, which fits the database. bare says that the shadow could not be rebuilt from it.
func (a *Archive) Start(m *Manifest, bare bool) {
	a.bare.Store(bare)
	a.manifest.Store(m)
}

// Follow takes over the state of another archive of the same folder.
func (a *Archive) Follow(o *Archive) {
	a.manifest.Store(o.manifest.Load())
	a.bare.Store(o.bare.Load())
	a.values.Swap(o.Values()).leave()
}

// Values gives the large values.
func (a *Archive) Values() *Values { return a.values.Load() }

// Manifest says what is sealed. It must not be changed.
func (a *Archive) Manifest() *Manifest { return a.manifest.Load() }

// Share notes, before this history is copied to an object storage, what the copy is surely to have in common with it:
// the place that is stored there, and when what comes next was sealed. Another agent may go on from that, while this
// folder gets further by itself.
func (a *Archive) Share(common *Place, next time.Time) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	m := a.manifest.Load().copyOf()
	if m.Common != nil && *m.Common == *common && m.Copied.Equal(next) {
		return nil
	}
	m.Common, m.Copied = common, next
	return a.switchTo(m)
}

// Lower says that nothing beyond a position counts as sealed, until the next seal. Say it before the shadow's own position
// goes back, and again once that is stored: a seal that began in between may have read the old one.
func (a *Archive) Lower(to history.LSN, stored bool) { a.lowered.Store(&lowered{to, stored}) }

// Grow says about how many bytes the journal has taken.
func (a *Archive) Grow(bytes int) { a.grown.Add(int64(bytes)) }

// Sealed is the position up to which everything is in segments too, which alone may be confirmed to the primary, and
// when it was sealed. It is zero while nothing can be said, because a first checkpoint of an older shadow is still to
// come.
func (a *Archive) Sealed() (history.LSN, time.Time) {
	m := a.manifest.Load()
	if a.bare.Load() {
		return 0, time.Time{}
	}
	end := m.Place.End
	if low := a.lowered.Load(); low != nil {
		end = min(end, low.to)
	}
	return end, m.SealedAt
}

// SealSoon asks for a seal now, for someone who waits for it.
func (a *Archive) SealSoon() {
	select {
	case a.hurry <- struct{}{}:
	default:
	}
}

// Run seals now and then, and makes a checkpoint where that has become worth it, until ctx ends.
func (a *Archive) Run(ctx context.Context) {
	defer a.parts.Wait()
	tick := time.NewTicker(min(a.Options.Seal, 250*time.Millisecond))
	defer tick.Stop()
	last := time.Now()
	for {
		now := false
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-a.hurry:
			now = true
		}
		if !now && a.grown.Load() <= sealBytes && time.Since(last) < a.Options.Seal {
			continue
		}
		last = time.Now()
		a.grown.Store(0)
		err := a.Seal()
		a.unsealed.Store(&err)
		if err == nil {
			a.CheckpointIfDue(ctx)
		} else if ctx.Err() == nil {
			a.Log.Warn("sealing the history failed; it is tried again, and until then the primary keeps its log", "error", err)
		}
	}
}

// Unsealed says why the last seal that was due failed, nil if it did not.
func (a *Archive) Unsealed() error {
	if err := a.unsealed.Load(); err != nil {
		return *err
	}
	return nil
}

// Seal puts what the journal has into a segment. When it returns, that is durable apart from the DuckDB file.
func (a *Archive) Seal() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.bare.Load() {
		return nil // segments need a checkpoint to begin from
	}
	if err := a.sealOnce(); err != nil {
		return fmt.Errorf("seal the journal: %w", err)
	}
	a.OnStep("sealed")
	if err := a.source.Forget(a.manifest.Load().Place); err != nil {
		return fmt.Errorf("empty the journal: %w", err)
	}
	if err := a.merge(); err != nil {
		return fmt.Errorf("merge segments: %w", err)
	}
	return nil
}

func (a *Archive) sealOnce() error {
	low := a.lowered.Load()
	c, err := a.source.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.Begin(); err != nil {
		return err
	}
	now := a.manifest.Load()
	to, err := a.source.Place(c, now.Place.Aside)
	if err != nil {
		return err
	}
	if to.N == now.Place.N && to.Aside == now.Place.Aside && to.End == now.Place.End && to.Commit == now.Place.Commit {
		return nil
	}
	next := now.copyOf()
	if to.N > now.Place.N || to.Aside > now.Place.Aside {
		s := Segment{From: now.Place.N, FromAside: now.Place.Aside, Place: to}
		var values []File
		if s.Copies, values, err = a.source.Named(c, s.From); err != nil {
			return err
		}
		next.Values = append(next.Values, a.Values().known(values)...)
		f, err := a.Export(c, s.name(), a.source.Records(now.Place))
		if err != nil {
			return err
		}
		s.File = *f
		next.Segments = append(next.Segments, s)
	}
	next.Place, next.SealedAt = to, time.Now().UTC()
	a.OnStep("exported")
	if err := a.switchTo(next); err != nil {
		return err
	}
	if low != nil && low.stored {
		a.lowered.CompareAndSwap(low, nil)
	}
	return nil
}

// name is a segment's file, by the numbers after and up to which it has the journal's two parts.
func (s *Segment) name() string {
	return fmt.Sprintf("%d.%d-%d.%d.parquet", s.From, s.FromAside, s.Place.N, s.Place.Aside)
}

// switchTo makes a manifest the one that counts.
func (a *Archive) switchTo(m *Manifest) error {
	if err := m.Write(a.Dir); err != nil {
		return err
	}
	a.manifest.Store(m)
	return nil
}

// merge makes one segment of the last ones, when there are many of one level. A segment is written again once for
// each level, so rarely. It waits for a checkpoint that is under way, which could not drop older segments together with
// newer ones.
func (a *Archive) merge() error {
	if !a.exporting.TryLock() {
		return nil
	}
	defer a.exporting.Unlock()
	now := a.manifest.Load()
	first, size := len(now.Segments), int64(0)
	for first > 0 && now.Segments[first-1].Level == now.Segments[len(now.Segments)-1].Level {
		first--
		size += now.Segments[first].Bytes
	}
	old := now.Segments[first:]
	if len(old) < MergeSegments || size > mergeBytes || a.room(a.Reserve()) != nil {
		return nil
	}
	c, err := a.source.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	last := old[len(old)-1]
	s := Segment{From: old[0].From, FromAside: old[0].FromAside, Place: last.Place, Level: last.Level + 1}
	names := make([]string, len(old))
	for i := range old {
		names[i] = filepath.Join(a.Dir, old[i].Name)
		s.Copies = append(s.Copies, old[i].Copies...)
	}
	f, err := a.Export(c, s.name(), "SELECT * FROM "+duckdb.ReadParquet(names...))
	if err != nil {
		return err
	}
	s.File = *f
	next := now.copyOf()
	next.Segments = append(next.Segments[:first:first], s)
	if err := a.switchTo(next); err != nil {
		return err
	}
	a.OnStep("merged")
	for i := range old {
		a.Discard(&old[i].File)
	}
	return nil
}

// Away lists the files that are only in an object storage.
func (a *Archive) Away() ([]File, error) { return a.source.Away() }

// Sweep removes files that neither the manifest nor the journal names: what a crash left. It must come before
// anything is written.
func (a *Archive) Sweep() error {
	m := a.manifest.Load()
	c, err := a.source.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	copies, values, err := a.source.Named(c, m.Place.N)
	if err != nil {
		return err
	}
	if err := a.Values().open(slices.Concat(m.Values, values)); err != nil {
		return err
	}
	named := map[string]bool{ManifestName: true}
	for _, f := range slices.Concat(m.Files(), copies, values) {
		named[f.Name] = true
	}
	entries, err := os.ReadDir(a.Dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !named[e.Name()] {
			if err := os.Remove(filepath.Join(a.Dir, e.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}

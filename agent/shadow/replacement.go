package shadow

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/cluster/pace"
)

const (
	replacementName = "replacement.duckdb"
	// drainTime is how long new statements are held back to let the running ones end.
	drainTime = 2 * time.Second
)

// replacement rebuilds the DuckDB file beside the open one, because deleted data remains in a file's WAL, its free
// blocks, its partly deleted row groups and its statistics.
type replacement struct {
	d          *DB
	options    Options
	fullMemory string
	allowThin  func()

	// These fields are set while the new file exists.
	replay           *replay
	verified         map[string]bool
	allowCheckpoints func()
}

// newReplacement must precede the archive checkpoint to rebuild from, so that its files stay on the disk.
func newReplacement(d *DB) *replacement {
	d.mu.Read()
	defer d.mu.Unlock()

	r := &replacement{d: d, options: *d.options, fullMemory: d.options.MemoryLimit, allowThin: func() {}}
	r.options.MemoryLimit = fmt.Sprintf("%dB", int64(d.file.memory/2))
	r.options.Threads = 1
	r.options.spill = "replacement"
	r.options.small = d.file.block == smallBlock
	if d.options.Offsite != nil {
		r.allowThin = d.options.Offsite.KeepLocal()
	}
	return r
}

func (r *replacement) close() {
	r.discard()
	r.allowThin()
}

func (r *replacement) discard() {
	if r.replay == nil {
		return
	}
	r.replay.d.shut()
	r.replay = nil
	r.allowCheckpoints()
	_ = removeFile(r.options.Dir, replacementName) // otherwise the next start removes it
}

// replace builds the new file and switches to it. After errHistoryInUse, the next call continues with the same file.
func (r *replacement) replace(ctx context.Context) error {
	a := r.d.archive
	err := a.WithDiskReserve(ctx, a.PurgeReserve(), r.catchUp)
	if err == nil {
		err = a.Exclusively(func(seal func() error) error { return r.swap(ctx, seal) })
	}

	switch {
	case errors.Is(err, errHistoryInUse):
		return err
	case errors.Is(err, errBlocks):
		r.options.small = true
	case duckdb.Is(err, duckdb.OutOfMemory):
		r.options.MemoryLimit = r.fullMemory
	}
	r.discard()
	if err != nil {
		return err
	}
	return removeOldFiles(r.options.Dir)
}

// catchUp replays the archive without the lock, for as long as each round is clearly shorter than the one before.
func (r *replacement) catchUp(ctx context.Context) (err error) {
	d := r.d
	if r.replay == nil {
		need := d.file.size("") + d.file.size(".wal") + d.archive.Reserve()
		if free, err := d.file.free(); err != nil || free < need {
			return errors.Join(err, fmt.Errorf("%d MB of free disk space are needed", need>>20))
		}
		if r.replay, err = newReplay(r.options, replacementName); err != nil {
			return err
		}
		r.verified = map[string]bool{}
		r.allowCheckpoints = d.archive.AppendOnly()
	}

	for previous := time.Duration(0); ; {
		began := time.Now()
		if err := d.Seal(); err != nil {
			return err
		}
		if err := r.advance(ctx, d.archive.Manifest()); err != nil {
			return err
		}
		d.archive.OnStep("replayed")

		took := time.Since(began)
		if previous > 0 && took > previous*3/4 {
			return nil
		}
		previous = took
	}
}

func (r *replacement) advance(ctx context.Context, m *archive.Manifest) error {
	for _, f := range m.Files() {
		if f.Large() || r.verified[f.Name] {
			continue
		}
		if err := f.Verify(r.d.archive.Dir); err != nil {
			return err
		}
		r.verified[f.Name] = true
	}
	return r.replay.advance(ctx, m, func(string, int64) {})
}

// swap replays the last records and opens the new file. It cancels no statement, but nothing is read or stored meanwhile.
func (r *replacement) swap(ctx context.Context, seal func() error) error {
	d, dir := r.d, r.options.Dir
	if err := d.tx.lockBetweenTransactions(ctx); err != nil {
		return err
	}
	defer d.mu.Unlock()
	constraints := map[uint32]uint32{} // a replay does not restore them
	for oid, t := range d.tables.all {
		constraints[oid] = t.KeyConstraint
		t.EndCompaction()
	}

	admitStatements := d.file.holdStatements()
	defer admitStatements()
	if err := r.sealAndInvalidate(ctx, seal); err != nil {
		return err
	}
	m := d.archive.Manifest()
	if d.measured.Last() > m.Place.Aside { // measurements are stored without the lock
		return errors.Join(errHistoryInUse, d.reopen())
	}
	if err := r.advance(ctx, m); err != nil {
		return errors.Join(err, d.reopen())
	}

	r.replay.d.shut()
	d.shut()
	d.ForgetScans()
	if err := errors.Join(replace(dir, replacementName), os.RemoveAll(filepath.Join(dir, "tmp")), d.reopen()); err != nil {
		return err
	}
	return d.tx.run(func() (err error) {
		for oid, t := range d.tables.all {
			err = errors.Join(err, t.Writer(d.file.w).SetKeyConstraint(constraints[oid]))
		}
		return err
	})
}

// sealAndInvalidate ends the use of the old file, at a moment when no statement runs.
func (r *replacement) sealAndInvalidate(ctx context.Context, seal func() error) error {
	for began := time.Now(); ; {
		if err := seal(); err != nil || r.d.file.db.Load().InvalidateIfAlone() {
			return err
		}
		if time.Since(began) > drainTime || !pace.Sleep(ctx, 5*time.Millisecond) {
			return errHistoryInUse
		}
	}
}

// removeOldFiles removes the database files that rebuilds have kept.
func removeOldFiles(dir string) error {
	names, err := fs.Glob(os.DirFS(dir), fileName+".damaged-*")
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}

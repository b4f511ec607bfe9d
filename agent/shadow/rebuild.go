package shadow

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/cluster/durable"
	"foreshadow/sql/history"
)

const rebuildName = "rebuild.duckdb"

var (
	// errStale means that the DuckDB file lacks sealed changes.
	errStale = errors.New("the DuckDB file is older than its segments")
	// errForeign means that files of two shadows were mixed. Only the operator can decide which to keep.
	errForeign = errors.New("the segments belong to another shadow")
)

// headers is the size of DuckDB's three header blocks. A smaller file has no data.
const headers = 3 * 4096

// openOrRebuild opens the shadow's file, and rebuilds it first if that is necessary and possible.
func openOrRebuild(ctx context.Context, o Options) (*DB, error) {
	dir, file := filepath.Join(o.Dir, "segments"), filepath.Join(o.Dir, fileName)
	m, err := archive.Read(dir)
	if err == nil && m != nil {
		err = m.Upgrade(dir)
	}
	if err != nil {
		return nil, err
	}
	there, err := os.Stat(file)
	if m == nil && err == nil && there.Size() < headers { // the agent was killed while creating the file
		if err := os.Remove(file); err != nil {
			return nil, err
		}
	}

	why := "it is missing"
	if m == nil || !errors.Is(err, os.ErrNotExist) {
		d, err := openMatching(o, m)
		if errors.Is(err, errBlocks) {
			if err = rewriteFile(ctx, o, smallBlock); err != nil {
				o.Log.Warn("could not rewrite the shadow's file; keeping its block size", "error", err)
				o.keepBlockSize = true
			}
			d, err = openMatching(o, m)
		}
		if err == nil || m == nil || transient(err) {
			return d, err
		}
		why = err.Error()
	}

	o.Log.Error("the DuckDB file cannot be used; rebuilding it from its segments", "file", file, "reason", why)
	report := func(p Progress) {
		o.Log.Info("the DuckDB file is being rebuilt", "step", p.Step, "percent", p.Percent())
	}
	if _, err := Rebuild(ctx, o, report); err != nil {
		return nil, fmt.Errorf("%w (the DuckDB file cannot be used: %s)", err, why)
	}
	return openMatching(o, m)
}

// openMatching opens the shadow's file and matches it against the manifest.
func openMatching(o Options, m *archive.Manifest) (*DB, error) {
	d, err := openAt(o, fileName)
	if err != nil {
		return nil, err
	}
	if err := d.match(m); err != nil {
		d.shut()
		return nil, err
	}
	return d, nil
}

// transient reports whether an open error is not the file's fault, so that a rebuild would not help.
func transient(err error) bool {
	others := []error{errForeign, syscall.ENOSPC, syscall.EACCES, syscall.EMFILE, syscall.EAGAIN}
	return duckdb.Is(err, duckdb.OutOfMemory) ||
		slices.ContainsFunc(others, func(other error) bool { return errors.Is(err, other) })
}

// match validates the file against the manifest, which may be nil, and removes files that neither references.
func (d *DB) match(m *archive.Manifest) error {
	id, known, err := duckdb.One[string](d.file.w, "SELECT value FROM meta WHERE key = 'shadow'")
	if err != nil {
		return err
	}
	if m == nil {
		m = archive.New()
		if known {
			m.Shadow = id
		}
		if err := m.Write(d.archive.Dir); err != nil {
			return err
		}
	}
	if known && id != m.Shadow {
		return fmt.Errorf("%s: %w", d.archive.Dir, errForeign)
	}

	p := d.journal.stored
	if p.N < m.Place.N || p.Commit < m.Place.Commit {
		return errStale
	}
	if p.End < m.Place.End { // the process exited between a promotion and the next seal
		d.archive.Lower(p.End, true)
	}
	if !known {
		if err := d.tx.run(func() error { return d.journal.setMeta(map[string]string{"shadow": m.Shadow}) }); err != nil {
			return err
		}
	}

	last, err := readPlace(d.file.w, m.Place.Aside)
	if err != nil {
		return err
	}
	d.measured.Continue(last.Aside)
	d.archive.Start(m, p.N > 0 && m.Checkpoint == nil && m.Place.N == 0)
	return d.archive.Sweep()
}

// Progress describes the progress of a rebuild.
type Progress struct {
	Step        string
	Done, Total int64 // bytes
}

// Percent returns the completed percentage of the step.
func (p Progress) Percent() int64 { return 100 * p.Done / max(p.Total, 1) }

// Rebuild recreates the DuckDB file from the checkpoint and the segments, and returns the LSN that it reaches. The
// shadow must not be open. The old file is kept under another name. On error, nothing changes, and the next
// attempt starts over.
func Rebuild(ctx context.Context, o Options, progress func(Progress)) (history.LSN, error) {
	m, err := rebuildBeside(ctx, o.withDefaults(), progress)
	if err != nil {
		return 0, err
	}
	if err := m.Upgrade(filepath.Join(o.Dir, "segments")); err != nil {
		return 0, err
	}
	if err := durable.Remove(filepath.Join(o.Dir, scansName)); err != nil { // the rows may be of an earlier position
		return 0, err
	}
	return m.Place.End, replace(o.Dir, rebuildName)
}

// TryRebuild is like Rebuild, but discards the new file. It needs the same disk space and memory.
func TryRebuild(ctx context.Context, o Options, progress func(Progress)) error {
	if _, err := rebuildBeside(ctx, o.withDefaults(), progress); err != nil {
		return err
	}
	return removeFile(o.Dir, rebuildName)
}

// rebuildBeside verifies the archive and builds the file rebuildName from it, leaving MinFree of the disk free.
func rebuildBeside(ctx context.Context, o Options, progress func(Progress)) (*archive.Manifest, error) {
	dir := filepath.Join(o.Dir, "segments")
	m, err := archive.Read(dir)
	if err != nil {
		return nil, err
	}
	if m == nil {
		return nil, fmt.Errorf("there are no segments in %s to rebuild from", dir)
	}
	if o.Offsite != nil {
		if err := o.Offsite.Complete(ctx, dir, m); err != nil {
			return nil, err
		}
	}

	report := reporter(m, progress)
	for _, f := range m.Files() {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if !f.Large() { // large values are verified when they are read
			if err := f.Verify(dir); err != nil {
				return nil, fmt.Errorf("%w; a running agent repairs it if %s is intact; otherwise restore a backup, or move "+
					"the segment away if object storage has a copy", err, fileName)
			}
		}
		report("verify", f.Bytes)
	}

	if err := removeFile(o.Dir, rebuildName); err != nil {
		return nil, err
	}
	// The new file is rarely smaller than the Parquet files.
	if err := archive.CheckFree(o.Dir, o.MinFree+archive.Size(m.Files())-archive.Size(m.Values)); err != nil {
		return nil, err
	}
	err = archive.WithDiskReserve(ctx, o.Dir, o.MinFree, func(ctx context.Context) error {
		if err := build(ctx, o, m, report); !errors.Is(err, errBlocks) {
			return err
		}
		o.small = true
		return build(ctx, o, m, report)
	})
	if err != nil {
		return nil, errors.Join(err, removeFile(o.Dir, rebuildName))
	}
	return m, nil
}

// reporter sums the bytes of each step, and reports progress at the start of a step and after each tenth.
func reporter(m *archive.Manifest, progress func(Progress)) func(step string, n int64) {
	p := Progress{Total: archive.Size(m.Files())}
	return func(step string, n int64) {
		if progress == nil {
			return
		}
		before := p
		if step != p.Step {
			p.Step, p.Done = step, 0
		}
		p.Done += n
		if step != before.Step || p.Percent()/10 > before.Percent()/10 {
			progress(p)
		}
	}
}

func build(ctx context.Context, o Options, m *archive.Manifest, report func(string, int64)) error {
	r, err := newReplay(o, rebuildName)
	if err != nil {
		return err
	}
	defer r.d.shut()
	return r.advance(ctx, m, report)
}

// newReplay creates an empty file to replay into.
func newReplay(o Options, name string) (*replay, error) {
	if err := removeFile(o.Dir, name); err != nil {
		return nil, err
	}
	d, err := openAt(o, name)
	if err != nil {
		return nil, err
	}
	return &replay{d: d, relations: map[shapeKey]*change.Relation{}, states: map[uint32]*table.Table{}}, nil
}

// advance brings the file to the state of a manifest. The manifest of a later call may only have more segments.
func (r *replay) advance(ctx context.Context, m *archive.Manifest, report func(string, int64)) error {
	d := r.d
	defer d.file.w.Within(ctx)()

	isEmpty := !d.file.replaying
	d.file.beginReplay(m)
	if isEmpty && m.Checkpoint != nil {
		r.from = m.Checkpoint.Place
		if err := r.restore(ctx, m.Checkpoint, report); err != nil {
			return fmt.Errorf("restore the checkpoint: %w", err)
		}
	}

	for ; r.segments < len(m.Segments); r.segments++ {
		s := &m.Segments[r.segments]
		if err := r.segment(ctx, s, r.from); err != nil {
			return fmt.Errorf("replay segment %s: %w", s.Name, err)
		}
		report("rebuild", s.Bytes+archive.Size(s.Copies))
	}
	if err := d.setPlace(m.Place); err != nil {
		return err
	}
	return d.file.w.ExecAlone("CHECKPOINT")
}

// restore fills the new file from a checkpoint.
func (r *replay) restore(ctx context.Context, c *archive.Checkpoint, report func(string, int64)) error {
	d := r.d
	fill := func(table, columns string, f archive.File) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		report("rebuild", f.Bytes)
		return d.file.w.Exec(fmt.Sprintf("INSERT INTO %s BY NAME SELECT %s FROM %s", table, columns, d.archive.Parquet(f)))
	}

	for _, name := range plainTables {
		if name == "renewals" && c.Tables[name].Name == "" {
			continue // checkpoint of an earlier release
		}
		if err := fill(name, "*", c.Tables[name]); err != nil {
			return err
		}
	}

	for _, f := range c.Log {
		if err := fill(logTable(f), "*", f); err != nil {
			return err
		}
	}
	if err := d.setPlace(c.Place); err != nil {
		return err
	}
	if err := d.tx.reload(); err != nil {
		return err
	}

	for _, t := range d.tables.all {
		if slices.ContainsFunc(t.Gens, func(g table.Generation) bool { return d.file.tooWide(len(g.Types)) }) {
			return errBlocks
		}
		err := t.Writer(d.file.w).Restore(func(name, columns string) error { return fill(name, columns, c.Tables[name]) })
		if err != nil {
			return err
		}
		if err := d.retention.expireLog(t.OID, t.Expired); err != nil { // change log files may still contain expired rows
			return err
		}
	}
	return nil
}

// setPlace merges all changes and stores the position.
func (d *DB) setPlace(p archive.Place) error {
	return d.merger.transactMerged(func() error {
		d.journal.restore(p)
		return nil
	})
}

// replace swaps in the rebuilt file and keeps the old one.
func replace(dir, rebuilt string) error {
	now := time.Now().UTC().Format("20060102T150405")
	// Move the WAL first. After a crash, the old file is then either missing or opened without it.
	for _, suffix := range fileSuffixes {
		old := filepath.Join(dir, fileName+suffix)
		if err := os.Rename(old, filepath.Join(dir, fileName+".damaged-"+now+suffix)); err != nil &&
			!errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return durable.Rename(filepath.Join(dir, rebuilt), filepath.Join(dir, fileName))
}

func removeFile(dir, name string) error {
	for _, suffix := range slices.Backward(fileSuffixes) {
		if err := os.Remove(filepath.Join(dir, name+suffix)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// fileSuffixes names the files of one DuckDB database. A crash during a checkpoint or its recovery leaves rows in the
// first two.
var fileSuffixes = []string{".wal.recovery", ".wal.checkpoint", ".wal", ""}

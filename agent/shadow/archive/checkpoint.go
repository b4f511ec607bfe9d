package archive

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/cluster/pace"
	"foreshadow/sql/result"
)

type failure struct {
	err   error
	count int // consecutive failures
	next  time.Time
}

// checkpointBackoff is long, because each attempt writes the whole history.
var checkpointBackoff = pace.Backoff{First: 5 * time.Second, Max: time.Hour}

// A purge rewrites the whole history, so files may keep expired data for long, unless the disk is nearly full.
const (
	purgeInterval       = 24 * time.Hour
	urgentPurgeInterval = time.Minute
)

func (a *Archive) purgeDue() bool {
	m := a.manifest.Load()
	return m.purgeDue(purgeInterval) || m.purgeDue(urgentPurgeInterval) && a.checkFree(a.Reserve()) != nil
}

// CheckpointIfDue starts a checkpoint if the segments have grown enough, if expired data is due to be purged, or if a
// file is damaged. After a failure, it backs off exponentially from five seconds.
func (a *Archive) CheckpointIfDue(ctx context.Context) {
	m := a.manifest.Load()
	segments, worth := m.checkpointSizes()
	due := a.needsCheckpoint.Load() || segments > max(a.Options.Checkpoint, worth) ||
		a.purgeDue() || len(a.DamagedFiles()) > 0
	last := a.failed.Load()
	if !due || last != nil && time.Now().Before(last.next) || a.checkpointing.Swap(true) {
		return
	}

	a.parts.Go(func() {
		defer a.checkpointing.Store(false)
		err := a.Checkpoint(ctx)
		if err == nil || ctx.Err() != nil {
			a.failed.Store(nil)
			return
		}
		count := 1
		if last != nil {
			count += last.count
		}
		pause := checkpointBackoff.Pause(count)
		a.failed.Store(&failure{err, count, time.Now().Add(pause)})
		a.Log.Warn("could not write a checkpoint of the shadow; its segments are kept until a retry succeeds",
			"error", err, "pause", pause)
	})
}

// CheckpointError returns the error of the last checkpoint, if any.
func (a *Archive) CheckpointError() error {
	if last := a.failed.Load(); last != nil {
		return last.err
	}
	return nil
}

// Checkpoint exports a consistent snapshot of the shadow and drops the segments that it covers. It blocks neither
// readers nor the writer.
func (a *Archive) Checkpoint(ctx context.Context) error {
	return a.checkpoint(ctx, len(a.DamagedFiles()) > 0, a.purgeDue())
}

// FullCheckpoint is like Checkpoint, but reuses no files of the last checkpoint, and so purges all expired data.
func (a *Archive) FullCheckpoint(ctx context.Context) error { return a.checkpoint(ctx, true, true) }

// Purge writes a checkpoint now if the files contain expired data.
func (a *Archive) Purge(ctx context.Context) error {
	if err := a.Seal(); err != nil || !a.manifest.Load().purgeDue(0) {
		return err
	}
	return a.checkpoint(ctx, false, true)
}

func (a *Archive) checkpoint(ctx context.Context, anew, purge bool) error {
	a.exporting.Lock()
	defer a.exporting.Unlock()

	reserve := a.Reserve()
	if purge {
		reserve = a.PurgeReserve()
	}
	return a.WithDiskReserve(ctx, reserve, func(ctx context.Context) error { return a.export(ctx, anew, purge) })
}

func (a *Archive) export(ctx context.Context, anew, purge bool) error {
	c, err := a.source.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	defer c.Within(ctx)()

	all, err := a.source.Snapshot(c)
	if err == nil && anew && (all == nil || len(all.Values) > 0 && all.References == nil) {
		return errors.New("a large transaction or a table copy is being stored")
	}
	if err != nil || all == nil {
		return err
	}

	now := a.manifest.Load()
	next := &Checkpoint{Tables: map[string]File{}}
	if next.Place, err = a.source.Place(c, now.Place.Aside); err != nil {
		return err
	}

	old := now.Checkpoint
	if old != nil {
		next.Purged, next.PurgedAt = old.Purged, old.PurgedAt
	}
	if old != nil && old.Place.N == next.Place.N && old.Place.Aside == next.Place.Aside {
		if !anew && !purge {
			return nil // nothing changed
		}
		next.suffix = "." + rand.Text()[:8]
	}

	if anew {
		old = nil
	}
	if purge {
		next.PurgedAt = time.Now().UTC()
		if len(all.Values) == 0 || all.References != nil { // large values are not purged during a copy
			next.Purged = next.Place.N
		}
	}

	var values []File
	if err = a.exportAll(ctx, c, old, next, all.Tables, purge); err == nil {
		values, err = a.needed(ctx, c, all, anew)
	}
	if err != nil {
		a.discardBut(now, next.Files()) // failed attempts must not accumulate files
		return err
	}
	a.OnStep("checkpoint")
	return a.adopt(next, all.Values, values)
}

// needed returns the files of the large values that a snapshot references. It may write new files.
func (a *Archive) needed(ctx context.Context, c *duckdb.Conn, all *Snapshot, exact bool) ([]File, error) {
	if len(all.Values) == 0 || all.References == nil {
		return all.Values, nil
	}
	live := map[[sha256.Size]byte]bool{}
	for _, sql := range all.References {
		err := c.Each(ctx, sql, nil, func(cols []result.Column, i int) error {
			for _, r := range table.References(cols[0].Bytes[i]) {
				live[r.Sum] = true
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("find the large values that are needed: %w", err)
		}
	}
	return a.Values().collect(ctx, all.Values, live, exact)
}

// exportAll writes the files of a checkpoint. Even after an error, next lists the files written.
func (a *Archive) exportAll(ctx context.Context, c *duckdb.Conn, old, next *Checkpoint, tables []table.Export,
	purge bool) (err error) {
	if next.Log, err = a.exportLog(c, old, next, purge); err != nil {
		return err
	}
	for _, t := range tables {
		if err := ctx.Err(); err != nil {
			return err
		}
		f, err := a.Export(c, next.name(t.Name), t.SQL)
		if err != nil {
			return err
		}
		next.Tables[t.Name] = *f
	}
	return nil
}

// discardBut removes those of the files that m does not list.
func (a *Archive) discardBut(m *Manifest, files []File) {
	done := map[string]bool{}
	for _, f := range m.Files() {
		done[f.Name] = true
	}
	for _, f := range files {
		if !done[f.Name] {
			done[f.Name] = true
			a.Discard(&f)
		}
	}
}

// exportLog exports the change log. It reuses the old checkpoint's files and exports only newer rows if at least half
// of their rows are unexpired, or all of them when purge is set.
func (a *Archive) exportLog(c *duckdb.Conn, old, next *Checkpoint, purge bool) (files []File, err error) {
	var from Place
	if old != nil {
		var rows, left int64
		for _, f := range old.Log {
			rows += f.Rows
		}
		for _, part := range a.source.Log(Place{}, old.Place) {
			n, _, err := duckdb.One[int64](c, "SELECT count(*) FROM ("+part.SQL+")")
			if err != nil {
				return nil, err
			}
			left += n
		}
		if left == rows || 2*left >= rows && !purge {
			files, from = slices.Clone(old.Log), old.Place
			if from.N == next.Place.N { // an empty export would reuse the last file's name
				return files, nil
			}
		}
	}

	for _, part := range a.source.Log(from, next.Place) {
		f, err := a.Export(c, next.name(part.Name), part.SQL)
		if err != nil {
			return files, err
		}
		if f.Rows == 0 {
			a.Discard(f)
			continue
		}
		files = append(files, *f)
	}
	return files, nil
}

func (c *Checkpoint) name(table string) string {
	return fmt.Sprintf("%s-%d.%d%s.parquet", table, c.Place.N, c.Place.Aside, c.suffix)
}

// adopt replaces the covered segments in the manifest with a checkpoint, and the value files were with values.
func (a *Archive) adopt(next *Checkpoint, were, values []File) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.manifest.Load()
	m := now.clone()
	m.Checkpoint, m.Segments, m.Values = next, nil, slices.Clone(values)
	next.Values = Size(values)
	for _, f := range now.Values {
		if !slices.Contains(were, f) { // added after the snapshot
			m.Values = append(m.Values, f)
		}
	}

	for _, s := range now.Segments {
		if s.Place.Beyond(&next.Place) {
			m.Segments = append(m.Segments, s)
		}
	}

	if len(m.Segments) == 0 && next.Place.Beyond(&m.Place) {
		m.Place = next.Place
	}
	if err := a.switchTo(m); err != nil {
		return err
	}
	a.needsCheckpoint.Store(false)
	a.failed.Store(nil)
	a.OnStep("checkpointed")
	a.discardBut(m, slices.Concat(now.Files(), were))
	return nil
}

// parquetOptions holds the Parquet options for the archive. Version 2 encodings leave little for zstd to do, so its
// fastest level suffices. Columns with more than a few thousand distinct values skip the dictionary. Row groups are
// small because they are buffered in memory, and reusing that memory costs less CPU than allocating more.
const parquetOptions = "PARQUET_VERSION v2, COMPRESSION zstd, COMPRESSION_LEVEL 1, " +
	"DICTIONARY_SIZE_LIMIT 4096, ROW_GROUP_SIZE_BYTES 8388608, USE_TMP_FILE false"

// Export durably writes the result of a SELECT to a Parquet file in the segment directory. The file is not part of the
// archive until the manifest or the journal references it.
func (a *Archive) Export(c *duckdb.Conn, name, sql string) (*File, error) {
	f := &File{Name: name}
	rows, err := c.WriteParquet(sql, filepath.Join(a.Dir, name+".new"), parquetOptions)
	if err == nil {
		f.Rows = rows
		a.OnStep("written")
		err = finish(a.Dir, f)
	}
	if err != nil {
		_ = os.Remove(filepath.Join(a.Dir, name+".new"))
		_ = os.Remove(filepath.Join(a.Dir, name))
		return nil, fmt.Errorf("write %s: %w", name, err)
	}
	return f, nil
}

// Discard removes an unreferenced file, after any Hold has been released.
func (a *Archive) Discard(f *File) {
	a.holding.Lock()
	defer a.holding.Unlock()
	if a.holders > 0 {
		a.dropped = append(a.dropped, f.Name)
		return
	}
	a.remove(f.Name)
}

func (a *Archive) remove(name string) {
	if strings.HasPrefix(name, valuesName) {
		a.Values().drop(name)
	} else {
		_ = os.Remove(filepath.Join(a.Dir, name))
	}
}

// Hold returns the manifest and keeps its files until release is called.
func (a *Archive) Hold() (m *Manifest, release func()) {
	a.holding.Lock()
	defer a.holding.Unlock()
	a.holders++
	return a.manifest.Load(), func() {
		a.holding.Lock()
		defer a.holding.Unlock()
		if a.holders--; a.holders > 0 {
			return
		}
		for _, name := range a.dropped {
			a.remove(name)
		}
		a.dropped = nil
	}
}

// Parquet returns the table function call that reads a file in the segment directory.
func (a *Archive) Parquet(f File) string {
	return duckdb.ReadParquet(filepath.Join(a.Dir, f.Name))
}

// Package shadow stores the primary's data in DuckDB: the change log, the current rows of every table, their history,
// measurements and forecasts. ingest writes to it; the SQL engine, the predictor and the orchestrator read it. It never
// connects to PostgreSQL, and receives changes only as the types of package change.
package shadow

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/measurements"
	"foreshadow/agent/shadow/offsite"
	"foreshadow/agent/shadow/statistics"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/units"
)

//go:embed schema.sql
var schemaSQL string

// Options configures the shadow.
type Options struct {
	Dir         string // created if missing
	MemoryLimit string // in DuckDB's syntax, such as 2GB; empty = half of DuckDB's default
	Threads     int    // 0 lets DuckDB choose
	// Direct is the row count above which changes go to delta tables and are compacted later; 0 = 100,000, < 0 =
	// always.
	Direct     int64
	Large      int              // size in bytes from which values are stored out of line; 0 = 64 kB
	Seal       time.Duration    // interval between seals; 0 = ten seconds
	Checkpoint int64            // minimum segment bytes that trigger a checkpoint; 0 = 256 MB
	MinFree    int64            // free disk bytes that capture needs; background work leaves more
	Keep       Limit            // default retention of each table
	KeepTables map[string]Limit // retention by schema.table; see retentionLimits
	Offsite    *offsite.Copy    // copies the archive to object storage; may be nil
	Local      time.Duration    // older history is only in object storage; 0 = keep all locally
	Cache      int64            // cache size in bytes for offloaded history; 0 = 10 GB
	Piece      int64            // target size in bytes of an offloaded file; 0 = Cache/40
	Log        *slog.Logger

	offloadCache  *offsite.Cache // nil without object storage
	small         bool           // use small blocks
	keepBlockSize bool           // keep the block size, because rewriting the file failed
}

// DB is an open shadow. It opens and closes the file and runs background maintenance. Its embedded parts share the
// state and its lock.
type DB struct {
	*state
	*readings
	reader
	stream
	labels
	loads
	retention
	*measurements.Store
	*statistics.Statistics

	stop  context.CancelFunc
	parts sync.WaitGroup
}

// position describes what is stored. The change log has all changes up to Commit, and all WAL before End was received.
type position struct {
	archive.Place
	merged  history.LSN // all tables are merged up to this commit
	mergedN int64       // the same as a journal record number
}

const (
	fileName    = "shadow.duckdb"
	fetchedName = "fetched" // cache directory for offloaded history
)

// Open opens or creates the shadow in a directory and merges its pending changes. A missing or damaged DuckDB file is
// rebuilt from the segments, if there are any. ctx only cancels this rebuild.
func Open(ctx context.Context, o Options) (*DB, error) {
	o = o.withDefaults()
	if o.Offsite != nil {
		var err error
		if o.offloadCache, err = o.Offsite.Cache(filepath.Join(o.Dir, fetchedName), o.Cache); err != nil {
			return nil, fmt.Errorf("open shadow: %w", err)
		}
	}
	d, err := openOrRebuild(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("open shadow: %w", err)
	}
	ctx, d.stop = context.WithCancel(context.WithoutCancel(ctx))
	d.parts.Go(func() { d.background(ctx) })
	d.parts.Go(func() { d.compactLoop(ctx) })
	d.parts.Go(func() { d.archive.Run(ctx) })
	d.parts.Go(func() { d.expireLoop(ctx) })
	if o.Offsite != nil {
		d.parts.Go(func() { o.Offsite.Run(ctx, d.archive) })
	}
	return d, nil
}

func (o Options) withDefaults() Options {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Direct == 0 {
		o.Direct = table.Direct
	}
	if o.Large <= 0 {
		o.Large = table.Large
	}
	if o.Seal <= 0 {
		o.Seal = 10 * time.Second
	}
	if o.Checkpoint <= 0 {
		o.Checkpoint = 256 << 20
	}
	if o.Cache <= 0 {
		o.Cache = 10 << 30
	}
	if o.Piece <= 0 {
		o.Piece = o.Cache / 40
	}
	return o
}

// openAt opens or creates a DuckDB file in the shadow's directory, without starting background work.
func openAt(o Options, name string) (*DB, error) {
	segments := filepath.Join(o.Dir, "segments")
	st, reading := newState(o), &readings{all: map[*reading]bool{}}
	d := &DB{state: st, readings: reading, reader: reader{st, reading}, stream: stream{st}, labels: labels{st},
		loads: loads{st}, retention: retention{st, reading}, stop: func() {}}
	d.archive = archive.Open(archive.Options{Dir: segments, Seal: o.Seal, Checkpoint: o.Checkpoint, MinFree: o.MinFree,
		Log: o.Log}, archived{st})
	for _, dir := range []string{filepath.Join(o.Dir, "tmp"), segments} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, fmt.Errorf("create shadow directory: %w", err)
		}
	}
	d.Store, d.measured = measurements.New(d.connect)
	d.Statistics = statistics.New(d.read, d.columns)
	if err := d.openFile(o, name); err != nil {
		return nil, err
	}
	if err := d.prepare(); err != nil {
		d.shut()
		return nil, err
	}
	return d, nil
}

// shut closes the file without merging or sealing. It is idempotent.
func (d *DB) shut() {
	d.out.close()
	d.out = nil
	d.w.Close()
	d.db.Load().Close()
}

func (d *state) connect() (*duckdb.Conn, error) { return d.db.Load().Connect() }

func (o *Options) settings() map[string]string {
	settings := map[string]string{
		"temp_directory": filepath.Join(o.Dir, "tmp"), "checkpoint_threshold": "512MB",
		"preserve_insertion_order":     "false",
		"autoinstall_known_extensions": "false", "autoload_known_extensions": "false",
	}
	if o.MemoryLimit != "" {
		settings["memory_limit"] = o.MemoryLimit
	}
	if o.Threads > 0 {
		settings["threads"] = strconv.Itoa(o.Threads)
	}
	if o.small { // only affects a new file
		settings["default_block_size"] = strconv.Itoa(smallBlock)
	}
	return settings
}

func (d *DB) openFile(o Options, name string) (err error) {
	db, err := duckdb.Open(filepath.Join(o.Dir, name), o.settings())
	if err != nil {
		return err
	}
	if d.w, err = db.Connect(); err != nil {
		db.Close()
		return err
	}
	d.db.Store(db)
	return nil
}

// prepare creates the schema, loads the state and merges the changes that an earlier process left pending.
func (d *DB) prepare() (err error) {
	// Restrict DuckDB's file access to its database, the segments and the fetched files.
	if err := d.w.ExecAlone("SET allowed_directories = [" + quote.Standard(d.archive.Dir) + ", " +
		quote.Standard(filepath.Join(d.options.Dir, fetchedName)) + "]; SET enable_external_access = false"); err != nil {
		return err
	}
	if err := d.forms.define(d.w, func() *archive.Values { return d.archive.Values() }); err != nil {
		return err
	}
	if err := d.defineValues(d.w); err != nil {
		return err
	}
	if err := d.renameOldLog(); err != nil {
		return err
	}
	if err := d.w.ExecAlone(schemaSQL + measurements.Schema); err != nil {
		return err
	}
	if err := errors.Join(d.readMemory(), d.boundSpill()); err != nil {
		return err
	}
	if d.block, _, err = duckdb.One[int64](d.w, "SELECT block_size FROM pragma_database_size() WHERE "+
		"database_name = current_database()"); err != nil {
		return err
	}
	if err := d.w.Exec("INSERT INTO position SELECT 0, 0, NULL, 0, 0, 0, 0, NULL, 0, 0, 0 WHERE NOT EXISTS (FROM " +
		"position)"); err != nil {
		return err
	}
	if err := d.reload(); err != nil {
		return err
	}
	if err := d.checkBlockSize(); err != nil {
		return err
	}
	for _, t := range d.tables {
		w := t.Writer(d.w)
		if err := errors.Join(w.DropLeftovers(), w.Number(), w.ShowLarge()); err != nil {
			return err
		}
	}
	return d.mergeAll()
}

// renameOldLog renames the table log of releases before format 3. The view log replaces it and still shows its rows.
func (d *DB) renameOldLog() error {
	older, _, err := duckdb.One[bool](d.w, "SELECT count(*) > 0 FROM duckdb_tables() WHERE table_name = 'log'")
	if err != nil || !older {
		return err
	}
	return d.w.ExecAlone("ALTER TABLE log RENAME TO older_log; CHECKPOINT")
}

// Close merges and seals the remaining changes if it can, and closes the file. All Rows must be closed first.
func (d *DB) Close() error {
	d.stop()
	d.parts.Wait()
	d.mu.Lock()
	var err error
	if d.open {
		d.rollback()
	} else {
		err = d.mergeAll()
	}
	d.out.close()
	d.out = nil
	d.mu.Unlock()
	if err == nil {
		err = d.Seal()
	}
	if err == nil {
		d.flushOffsite()
		err = d.w.ExecAlone("CHECKPOINT")
	}
	d.shut()
	return err
}

// flushOffsite briefly tries to upload the remaining history to object storage. The next start uploads the rest.
func (d *DB) flushOffsite() {
	c := d.options.Offsite
	if c == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := c.Leave(ctx, d.archive); err != nil {
		d.log.Warn("the latest history is not in object storage yet; it will be copied at the next start", "error", err)
	}
}

// Position returns the LSN of the last stored commit and its time on the primary's clock.
func (d reader) Position(context.Context) (history.LSN, time.Time, error) {
	d.mu.Read()
	defer d.mu.Unlock()
	m := d.reach()
	return m.LSN, m.Time, nil
}

// background merges pending changes periodically, so that reads have little left to merge.
func (d *DB) background(ctx context.Context) {
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-d.kick:
		}
		d.mu.Lock()
		if d.db.Load().Invalid() {
			d.tryReopen()
		} else if !d.open {
			d.checkpointIfDue()
		}
		due := d.mergeDue()
		d.mu.Unlock()
		if !due {
			continue
		}
		if err := d.mergeInTurn(); err != nil {
			d.log.Warn("could not merge pending changes; retrying", "error", err)
		}
	}
}

// maxDuckDBWAL is the size in bytes of DuckDB's WAL that triggers a checkpoint. At twice this size, DuckDB runs an automatic
// checkpoint, which blocks readers.
const maxDuckDBWAL = 256e6

// checkpointIfDue runs a checkpoint if unwritten rows use a quarter of DuckDB's memory or its WAL exceeds maxDuckDBWAL.
func (d *state) checkpointIfDue() {
	if d.checkpointChecked == d.stored.N {
		return
	}
	used, _, err := duckdb.One[float64](d.w, "SELECT sum(memory_usage_bytes)::DOUBLE FROM duckdb_memory() WHERE tag = "+
		"'IN_MEMORY_TABLE'")
	if err == nil && (used > d.memory/4 || d.walSize() > maxDuckDBWAL) {
		err = d.withReaders((*duckdb.Conn).Checkpoint)
	}
	if err != nil {
		d.log.Debug("a checkpoint was postponed", "error", err) // another transaction is writing
		return
	}
	d.checkpointChecked = d.stored.N
}

func (d *state) walSize() int64 {
	info, err := os.Stat(filepath.Join(d.options.Dir, fileName+".wal"))
	if err != nil {
		return 0
	}
	return info.Size()
}

// withReaders merges the recently read tables, then lets readers proceed while f runs. f must not change any data.
func (d *state) withReaders(f func(*duckdb.Conn) error) error {
	if err := d.mergeFor(noTable); err != nil {
		return err
	}
	c, err := d.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	d.mu.whileReadOnly(func() { err = f(c) })
	return err
}

// memoryLimit returns DuckDB's memory limit in bytes, parsed from a text such as "953.6 MiB".
func memoryLimit(c *duckdb.Conn) (bytes float64, err error) {
	text, _, err := duckdb.One[string](c, "SELECT current_setting('memory_limit')")
	if err != nil {
		return 0, err
	}
	n, err := units.ParseSize(text)
	if err != nil {
		return 0, fmt.Errorf("read memory_limit: %w", err)
	}
	return float64(n), nil
}

const maxPendingBytes = 128 << 20

// full reports whether the pending changes have reached their limit. The limit is low because readers wait for the
// merge. It is higher if merges are expensive, as with thousands of tables or a large table without a key, and during a
// large transaction, which blocks no reader.
func (d *state) full() bool {
	bound := 40_000
	if d.open || d.mergeEach > 20*time.Microsecond {
		bound = 100_000
	}
	return d.pendingCount >= bound || d.pendingBytes >= maxPendingBytes/2
}

// Free returns the free bytes on the shadow's disk.
func (d *state) Free() (int64, error) { return archive.Free(d.archive.Dir) }

// boundSpill limits DuckDB's temporary files. By default, they may use 90% of the space that was free at startup.
func (d *state) boundSpill() error {
	free, err := d.Free()
	if err != nil || d.options.MinFree == 0 {
		return err
	}
	c, err := d.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	spilled, _, err := duckdb.One[int64](c, "SELECT coalesce(sum(size), 0)::BIGINT FROM duckdb_temporary_files()")
	if err != nil {
		return err
	}
	return c.ExecAlone(fmt.Sprintf("SET max_temp_directory_size = '%d bytes'", spilled+max(free-d.archive.Reserve(), 0)))
}

// reopenFree is the free disk space in bytes needed to reopen the file.
const reopenFree = 8 << 20

// tryReopen reopens the file and logs the result. The caller holds mu.
func (d *DB) tryReopen() {
	if free, err := d.Free(); err == nil && free < reopenFree {
		return // the attempt would be expensive and would fail
	}
	if err := d.reopen(); err != nil {
		d.log.Warn("could not reopen the shadow's file; retrying", "error", err)
		return
	}
	d.log.Info("the shadow's file is open again", "position", d.stored.Commit.String())
}

// reopen reopens the file. If other connections are still open, it interrupts their statements and fails.
func (d *DB) reopen() error {
	if n := d.db.Load().Interrupt(d.w); n > 0 {
		return fmt.Errorf("%d statements must end first", n)
	}
	d.partsLost, d.open, d.before = d.partsLost || d.open, false, nil
	d.values.Abort()
	d.values, d.queuedEvents, d.shaped = nil, nil, nil
	d.shut()
	n, err := openOrRebuild(context.Background(), d.options)
	if err != nil {
		return err
	}
	// The file, not the state in memory, determines whether the last commit happened.
	d.w, d.pos, d.stored, d.events, d.journalDeleted = n.w, n.pos, n.stored, n.events, 0
	d.forms, d.memory, d.block = n.forms, n.memory, n.block
	d.tables, d.shapes, d.known, d.placed, d.parents = n.tables, n.shapes, n.known, n.placed, n.parents
	d.options.keepBlockSize = n.options.keepBlockSize
	d.pending, d.pendingCount, d.pendingBytes = n.pending, n.pendingCount, n.pendingBytes
	d.archive.Follow(n.archive)
	d.measured.Continue(n.measured.Last())
	d.gaps.Store(n.gaps.Load())
	d.db.Store(n.db.Load())
	return nil
}

// SetMemory sets DuckDB's memory limit, given in DuckDB's syntax, such as 2GB.
func (d *DB) SetMemory(limit string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.w.ExecAlone("SET memory_limit = " + quote.Standard(limit)); err != nil {
		return err
	}
	d.options.MemoryLimit = limit
	return d.readMemory()
}

func (d *DB) readMemory() (err error) {
	d.memory, err = memoryLimit(d.w)
	d.db.Load().LimitTexts(int64(d.memory / 2))
	return err
}

// Package shadow keeps the temporal shadow of the primary in DuckDB: the change log, the current rows of every table,
// the versions they replaced, measured series and forecasts. ingest writes to it, the SQL engine, the predictor and
// the orchestrator read it. It talks to no PostgreSQL and knows no protocol; a change reaches it only as words of
// package change.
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
	"strings"
	"sync"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/measurements"
	"foreshadow/agent/shadow/offsite"
	"foreshadow/agent/shadow/statistics"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

//go:embed schema.sql
var schemaSQL string

// Options says where the shadow lives and what it may use.
type Options struct {
	Dir         string // created when it is missing
	MemoryLimit string // DuckDB's words, such as 2GB; empty takes half of what DuckDB would
	Threads     int    // 0 lets DuckDB choose
	// tables of more rows are changed beside what is stored, and compacted later; 0 is 100,000, below 0 is every
	// table
	Direct     int64
	Large      int              // bytes from which a value is kept apart from its row; 0 is 64 kB
	Seal       time.Duration    // how often the history is sealed in segments; 0 is every ten seconds
	Checkpoint int64            // bytes of segments that are worth a checkpoint, at least; 0 is 256 MB
	MinFree    int64            // bytes of the disk that capture needs: what can wait leaves more
	Keep       Limit            // what is kept of every table's past
	KeepTables map[string]Limit // instead, for tables by their schema and name, see keeping
	Offsite    *offsite.Copy    // copies what is sealed to an object storage; nil does not
	Local      time.Duration    // what ended longer ago is only there; 0 keeps everything here too
	Cache      int64            // bytes that statements may fetch from there; 0 is 10 GB
	Piece      int64            // about the most bytes of a file that is only there; 0 is a fortieth of Cache
	Log        *slog.Logger

	away  *offsite.Cache // nil without an object storage
	small bool           // the file is to have small blocks
	stays bool           // it keeps its blocks, since it could not be written anew
}

// DB is the open shadow: it opens and closes the file, and looks after it in the background. Each of its parts has
// one job; they share the state and its lock.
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

// position says what is stored. Changes up to Commit are in the log. What is before End was received;
// it may be confirmed to the primary once it is sealed, see Sealed.
type position struct {
	archive.Place
	merged  history.LSN // up to where every table has its changes
	mergedN int64       // the same as a number of the journal
}

const (
	fileName    = "shadow.duckdb"
	fetchedName = "fetched" // the folder of what statements read from the object storage
)

// Open opens the shadow in a folder, or creates it, and brings its tables up to its log. A DuckDB file that is
// missing or damaged is rebuilt from the segments, if there are any; only that ends with ctx.
func Open(ctx context.Context, o Options) (*DB, error) {
	o = o.filled()
	if o.Offsite != nil {
		var err error
		if o.away, err = o.Offsite.Cache(filepath.Join(o.Dir, fetchedName), o.Cache); err != nil {
			return nil, fmt.Errorf("open shadow: %w", err)
		}
	}
	d, err := openSound(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("open shadow: %w", err)
	}
	ctx, d.stop = context.WithCancel(context.WithoutCancel(ctx))
	d.parts.Go(func() { d.background(ctx) })
	d.parts.Go(func() { d.compacting(ctx) })
	d.parts.Go(func() { d.archive.Run(ctx) })
	d.parts.Go(func() { d.expiring(ctx) })
	if o.Offsite != nil {
		d.parts.Go(func() { o.Offsite.Run(ctx, d.archive) })
	}
	return d, nil
}

func (o Options) filled() Options {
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

// openAt opens or creates one DuckDB file of the shadow's folder. Nothing runs in the background yet.
func openAt(o Options, name string) (*DB, error) {
	segments := filepath.Join(o.Dir, "segments")
	st, reading := newState(o), &readings{all: map[*reading]bool{}}
	d := &DB{state: st, readings: reading, reader: reader{st, reading}, stream: stream{st}, labels: labels{st},
		loads: loads{st}, retention: retention{st, reading}, stop: func() {}}
	d.archive = archive.Open(archive.Options{Dir: segments, Seal: o.Seal, Checkpoint: o.Checkpoint, MinFree: o.MinFree,
		Log: o.Log}, archived{st})
	for _, dir := range []string{filepath.Join(o.Dir, "tmp"), segments} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, fmt.Errorf("create shadow folder: %w", err)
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

// shut closes the file as it is; a second call does nothing.
func (d *DB) shut() {
	d.out.close()
	d.out = nil
	d.w.Close()
	d.db.Load().Close()
}

// connect opens a connection for one reader, or for a transaction beside the writer's.
func (d *state) connect() (*duckdb.Conn, error) { return d.db.Load().Connect() }

// settings are DuckDB's for the shadow's file.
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
	if o.small { // a file that exists keeps its own
		settings["default_block_size"] = strconv.Itoa(smallBlock)
	}
	return settings
}

// openFile opens one DuckDB file of the shadow's folder, and the writer's connection to it.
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

// prepare makes the tables, reads the state and merges what an earlier process left unmerged.
func (d *DB) prepare() (err error) {
	// nothing can be read or written through DuckDB but its own file, the segments and what was fetched
	if err := d.w.ExecAlone("SET allowed_directories = [" + duckdb.Quote(d.archive.Dir) + ", " +
		duckdb.Quote(filepath.Join(d.options.Dir, fetchedName)) + "]; SET enable_external_access = false"); err != nil {
		return err
	}
	if err := d.forms.define(d.w, func() *archive.Values { return d.archive.Values() }); err != nil {
		return err
	}
	if err := d.defineValues(d.w); err != nil {
		return err
	}
	if err := d.keepOlder(); err != nil {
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
	if err := d.suitAll(); err != nil {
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

// keepOlder makes way for the view log where a release before format 3 had its table, which the view goes on to show.
func (d *DB) keepOlder() error {
	older, _, err := duckdb.One[bool](d.w, "SELECT count(*) > 0 FROM duckdb_tables() WHERE table_name = 'log'")
	if err != nil || !older {
		return err
	}
	return d.w.ExecAlone("ALTER TABLE log RENAME TO older_log; CHECKPOINT")
}

// Close merges and seals what is left, as far as it can, and closes the file. Open Rows must be closed before.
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
		d.leaveOffsite()
		err = d.w.ExecAlone("CHECKPOINT")
	}
	d.shut()
	return err
}

// leaveOffsite copies the last of the history to the object storage, if that goes quickly: the next start goes on.
func (d *DB) leaveOffsite() {
	c := d.options.Offsite
	if c == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := c.Leave(ctx, d.archive); err != nil {
		d.log.Warn("the last of the history is not in the object storage yet; the next start copies it", "error", err)
	}
}

// Position gives the last stored transaction's commit: its place and its time on the primary's clock.
func (d reader) Position(context.Context) (history.LSN, time.Time, error) {
	d.mu.Read()
	defer d.mu.Unlock()
	m := d.reach()
	return m.LSN, m.Time, nil
}

// background merges the pending changes now and then, so that a read has little left to merge.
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
			d.relieve()
		}
		due := d.mergeDue()
		d.mu.Unlock()
		if !due {
			continue
		}
		if err := d.mergeInTurn(); err != nil {
			d.log.Warn("merging pending changes failed; it is tried again", "error", err)
		}
	}
}

// longLog is how many bytes of DuckDB's log are worth a checkpoint. At twice as many it makes one by itself, for which
// readers would wait.
const longLog = 256e6

// relieve makes a checkpoint when rows that are not in the file yet take a quarter of DuckDB's memory, which
// statements need, or when its log is long.
func (d *state) relieve() {
	if d.relieved == d.stored.N {
		return
	}
	used, _, err := duckdb.One[float64](d.w, "SELECT sum(memory_usage_bytes)::DOUBLE FROM duckdb_memory() WHERE tag = "+
		"'IN_MEMORY_TABLE'")
	if err == nil && (used > d.memory/4 || d.logged() > longLog) {
		err = d.besideReaders((*duckdb.Conn).Checkpoint)
	}
	if err != nil {
		d.log.Debug("a checkpoint was put off", "error", err) // somebody else writes
		return
	}
	d.relieved = d.stored.N
}

// logged is how many bytes DuckDB's log has.
func (d *state) logged() int64 {
	info, err := os.Stat(filepath.Join(d.options.Dir, fileName+".wal"))
	if err != nil {
		return 0 // there is none
	}
	return info.Size()
}

// besideReaders lets others read while f runs, which does not change what they see. What they ask for is merged before.
func (d *state) besideReaders(f func(*duckdb.Conn) error) error {
	if err := d.mergeFor(noTable); err != nil {
		return err
	}
	c, err := d.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	d.mu.rest(func() { err = f(c) })
	return err
}

// memoryLimit is how many bytes DuckDB may use; it shows them as 953.6 MiB.
func memoryLimit(c *duckdb.Conn) (bytes float64, err error) {
	text, _, err := duckdb.One[string](c, "SELECT current_setting('memory_limit')")
	if err != nil {
		return 0, err
	}
	unit := ""
	if _, err := fmt.Sscan(text, &bytes, &unit); err != nil {
		return 0, fmt.Errorf("read memory_limit %q: %w", text, err)
	}
	for _, u := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if bytes *= 1024; u == unit {
			return bytes, nil
		}
	}
	return 0, fmt.Errorf("read memory_limit %q: the unit is not known", text)
}

// mostPending is how many bytes of changes may be pending.
const mostPending = 128 << 20

// full says that the pending changes in memory have reached their bound: few changes, since whoever comes waits for
// their merge, but more where a merge has a large cost of its own, as with thousands of tables or a large one without
// a key, and in a large transaction, which keeps nobody waiting.
func (d *state) full() bool {
	bound := 40_000
	if d.open || d.mergeEach > 20*time.Microsecond {
		bound = 100_000
	}
	return d.pendingCount >= bound || d.pendingBytes >= mostPending/2
}

// Free is how many bytes of the shadow's disk are left.
func (d *state) Free() (int64, error) { return archive.Free(d.archive.Dir) }

// boundSpill bounds what DuckDB writes to the disk of statements that do not fit into memory. By itself it would take 90 %
// of what was free at the start.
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

// reopenFree is how many bytes of disk an attempt to open the file again needs.
const reopenFree = 8 << 20

// tryReopen opens the file again, and logs how it went. mu is held.
func (d *DB) tryReopen() {
	if free, err := d.Free(); err == nil && free < reopenFree {
		return // it would be for nothing, and opening a file is dear
	}
	if err := d.reopen(); err != nil {
		d.log.Warn("the shadow's file cannot be opened again yet; it is tried again", "error", err)
		return
	}
	d.log.Info("the shadow's file is open again", "position", d.stored.Commit.String())
}

// reopen opens the file again once every other connection to it is closed; until then their statements are interrupted.
func (d *DB) reopen() error {
	if n := d.db.Load().Interrupt(d.w); n > 0 {
		return fmt.Errorf("%d statements must end first", n)
	}
	d.cut, d.open, d.before = d.cut || d.open, false, nil
	d.values.Abort()
	d.values, d.happened, d.shaped = nil, nil, nil
	d.shut()
	n, err := openSound(context.Background(), d.options)
	if err != nil {
		return err
	}
	// what was read is newer than what is remembered; whether the last commit happened is decided by it
	d.w, d.pos, d.stored, d.events, d.forgot = n.w, n.pos, n.stored, n.events, 0
	d.forms, d.memory, d.block = n.forms, n.memory, n.block
	d.tables, d.shapes, d.known, d.placed, d.parents = n.tables, n.shapes, n.known, n.placed, n.parents
	d.options.stays = n.options.stays
	d.pending, d.pendingCount, d.pendingBytes = n.pending, n.pendingCount, n.pendingBytes
	d.archive.Follow(n.archive)
	d.measured.Continue(n.measured.Last())
	d.gaps.Store(n.gaps.Load())
	d.db.Store(n.db.Load())
	return nil
}

// SetMemory changes how much memory DuckDB may use, in its words, such as 2GB.
func (d *DB) SetMemory(limit string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.w.ExecAlone("SET memory_limit = '" + strings.ReplaceAll(limit, "'", "''") + "'"); err != nil {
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

// Package duckdb is the connection to DuckDB: it opens a file, runs statements, reads their results in columns and
// appends rows in bulk. Values go in and out in PostgreSQL's forms. It knows no table; agent/shadow and
// agent/shadow/measurements do.
package duckdb

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/sqlerr"
)

// DB is an open DuckDB file. Its methods may be called by several goroutines at once.
type DB struct {
	db      duck.Database
	invalid atomic.Bool
	texts   atomic.Int64 // see LimitTexts
	limited limited

	mu      sync.Mutex // guards what follows
	conns   map[*Conn]bool
	idle    []*Conn // returned ones, which are in conns only while they are lent
	closed  bool
	defined functions
}

// maxIdle bounds the connections that are kept for the next readers.
const maxIdle = 8

// ErrInvalid is what every statement gets from Invalidate on.
var ErrInvalid error = sqlerr.New(sqlerr.CannotConnectNow, "the shadow's file is being reopened after an error").
	WithHint("Try again in a moment.")

// unsound are the optimizers that give wrong rows in DuckDB 1.5.6:
//   - deliminator: where a subquery compares with a column of the outer query by <> or IS DISTINCT FROM;
//   - join_elimination: where a window stands between a left join and DISTINCT;
//   - top_n_window_elimination: where row_number() = 1 is asked of an order with NULLs.
const unsound = "deliminator,join_elimination,top_n_window_elimination"

// Open opens or creates a file, with settings of DuckDB's by their names.
func Open(path string, settings map[string]string) (*DB, error) {
	var cfg duck.Config
	if duck.CreateConfig(&cfg) != duck.StateSuccess {
		return nil, errors.New("configure duckdb")
	}
	defer duck.DestroyConfig(&cfg)
	if duck.SetConfig(cfg, "disabled_optimizers", unsound) != duck.StateSuccess {
		return nil, errors.New("disable duckdb's unsound optimizers")
	}
	for name, value := range settings {
		if duck.SetConfig(cfg, name, value) != duck.StateSuccess {
			return nil, fmt.Errorf("set duckdb option %s", name)
		}
	}
	d := &DB{conns: map[*Conn]bool{}}
	var message string
	if duck.OpenExt(path, &d.db, cfg, &message) != duck.StateSuccess {
		return nil, fmt.Errorf("open %s: %w", path, newError(duck.ErrorTypeInvalid, message))
	}
	var c duck.Connection
	if duck.Connect(d.db, &c) != duck.StateSuccess {
		d.Close()
		return nil, errors.New("connect to duckdb")
	}
	defer duck.Disconnect(&c)
	err := errors.Join(registerFeeds(c), d.registerNumerics(c), d.registerUTC(c), d.registerTrims(c), d.registerPieces(c))
	if err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

// Close closes the file. Every connection must be closed or returned before; a second call does nothing.
func (d *DB) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.closed {
		d.closed = true
		for _, c := range d.idle {
			c.disconnect()
		}
		d.idle = nil
		duck.Close(&d.db)
		d.defined.free()
	}
}

// Invalidate says that nothing may run until the file is opened again. A fatal error of DuckDB's does so by itself.
func (d *DB) Invalidate() { d.invalid.Store(true) }

// Invalid says that the file must be opened again.
func (d *DB) Invalid() bool { return d.invalid.Load() }

// Interrupt ends the statements of all connections but one, and gives the number of those connections.
func (d *DB) Interrupt(but *Conn) (others int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for c := range d.conns {
		if c != but {
			c.Interrupt()
			others++
		}
	}
	return others
}

// Connect opens a connection, in the time zone UTC.
func (d *DB) Connect() (*Conn, error) {
	c := &Conn{db: d, controls: map[string]*prepared{}}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.Invalid() {
		return nil, ErrInvalid
	}
	if duck.Connect(d.db, &c.c) != duck.StateSuccess {
		return nil, errors.New("connect to duckdb")
	}
	if err := c.SetTimeZone("UTC"); err != nil {
		c.disconnect()
		return nil, err
	}
	d.conns[c] = true
	return c, nil
}

// Borrow gives a connection for one query. It is one that was returned, if there is any: a new one takes as long as a
// small query.
func (d *DB) Borrow() (*Conn, error) {
	d.mu.Lock()
	if n := len(d.idle); n > 0 && !d.Invalid() {
		c := d.idle[n-1]
		d.idle = d.idle[:n-1]
		d.conns[c] = true
		d.mu.Unlock()
		return c, nil
	}
	d.mu.Unlock()
	return d.Connect()
}

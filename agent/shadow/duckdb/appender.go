package duckdb

import (
	"bytes"
	"fmt"
	"strings"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// Appender bulk-inserts rows into one table: set each column of a row, then call Next. Close it before its connection.
// Rows belong to the transaction that is open when Next or Flush passes them to DuckDB.
type Appender struct {
	c      *Conn
	insert *prepared // nil for Values, which keeps the rows
	feed   *feed
	cols   []cell
	long   longs
	n      int
	limit  int
}

// Values holds rows in memory that a connection's statements read like a table. Write and flush the rows before the
// first such statement, and close Values after the last.
type Values struct {
	*Appender
	columns []string
}

// cell is one column of an appender: its data, its validity mask and its conversion functions.
type cell struct {
	codec
	ptr  unsafe.Pointer
	mask []uint64
	long *longs
}

// Appender returns an appender for a table, which must have this number of columns. The name is not quoted.
func (c *Conn) Appender(table string, columns int) (*Appender, error) {
	w, err := c.writer("FROM "+table, columns)
	if err == nil {
		err = c.inOrder()
	}
	if err == nil {
		w.insert, err = c.prepare("INSERT INTO "+table+" FROM "+w.feed.sql(), nil)
	}
	if err != nil {
		w.Close()
		return nil, fmt.Errorf("open appender on %s: %w", table, err)
	}
	return w, nil
}

// Values returns an empty set of rows with these column names and DuckDB types.
func (c *Conn) Values(columns, types []string) (*Values, error) {
	w, err := c.writer("SELECT NULL::"+strings.Join(types, ", NULL::"), len(types))
	if err != nil {
		return nil, fmt.Errorf("write rows for a statement: %w", err)
	}
	return &Values{w, columns}, nil
}

// SQL returns the FROM item that reads the rows.
func (w *Values) SQL(alias string) string {
	return w.feed.sql() + " " + alias + "(" + strings.Join(w.columns, ", ") + ")"
}

// writer returns an appender with the column types of a SELECT.
func (c *Conn) writer(sql string, columns int) (*Appender, error) {
	s, err := c.prepare(sql, nil)
	if err != nil {
		return nil, err
	}
	defer s.close()
	if n := int(duck.PreparedStatementColumnCount(s.p)); n != columns {
		return nil, fmt.Errorf("it has %d columns, not %d", n, columns)
	}

	w := &Appender{c: c, cols: make([]cell, columns), limit: int(duck.VectorSize())}
	types := make([]duck.LogicalType, columns) // the feed destroys them
	for i := range types {
		types[i] = duck.PreparedStatementColumnLogicalType(s.p, duck.IdxT(i))
		w.cols[i] = cell{codec: newCodec(types[i]), long: &w.long}
	}
	w.feed = newFeed(types)
	w.reset()
	return w, nil
}

// inOrder makes the connection's inserts single-threaded. A parallel insert buffers each thread's rows, copies small
// buffers to the table, and keeps both until the transaction ends. The setting must stay on, because DuckDB replans an
// INSERT after a catalog change.
func (c *Conn) inOrder() error {
	if c.ordered {
		return nil
	}
	err := c.ExecAlone("SET SESSION preserve_insertion_order = true")
	c.ordered = err == nil
	return err
}

// reset points the cells at the last chunk's vectors, which may move when it is reset.
func (w *Appender) reset() {
	w.n = 0
	for i := range w.cols {
		c := &w.cols[i]
		vec := duck.DataChunkGetVector(w.feed.last(), duck.IdxT(i))
		c.ptr = duck.VectorGetData(vec)
		duck.VectorEnsureValidityWritable(vec)
		c.mask = unsafe.Slice((*uint64)(duck.VectorGetValidity(vec)), (w.limit+63)/64)
		for j := range c.mask {
			c.mask[j] = ^uint64(0)
		}
	}
}

// maxVectors is the number of vectors buffered before a flush. Batching matters because DuckDB replans each INSERT.
const maxVectors = 128

// Next ends a row, and flushes if the buffer is full.
func (w *Appender) Next() error {
	w.n++
	if w.long.size >= maxWaiting || w.n == w.limit && (w.feed.used+1)*len(w.cols) > maxVectors {
		return w.Flush()
	}
	if w.n == w.limit {
		w.nextChunk()
	}
	return nil
}

func (w *Appender) nextChunk() {
	duck.DataChunkSetSize(w.feed.last(), duck.IdxT(w.n))
	w.feed.grow()
	w.reset()
}

// Flush passes the buffered rows to the open transaction or, for Values, makes them readable.
func (w *Appender) Flush() error {
	if w.insert == nil {
		if w.n > 0 {
			w.nextChunk()
		}
		w.long.size = 0
		return nil
	}
	if w.n == 0 && w.feed.used == 1 {
		return nil
	}
	duck.DataChunkSetSize(w.feed.last(), duck.IdxT(w.n))
	if err := w.c.run(w.insert); err != nil {
		return fmt.Errorf("append rows: %w", err)
	}
	w.feed.empty()
	w.long.free()
	w.reset()
	return nil
}

// Octal reports whether invalid UTF-8 was written and escaped by the function Octal.
func (w *Appender) Octal() bool { return w.long.octal }

// Close releases the appender and discards unflushed rows. w may be nil.
func (w *Appender) Close() {
	if w == nil {
		return
	}
	w.insert.close()
	w.feed.close()
	w.long.free()
}

// Null makes a column of the current row NULL.
func (w *Appender) Null(col int) { w.cols[col].mask[w.n/64] &^= 1 << (w.n % 64) }

// Text sets a column of the current row from PostgreSQL's text format. v must not change until Next.
func (w *Appender) Text(col int, v []byte) error {
	c := &w.cols[col]
	if err := c.put(c, w.n, v); err != nil {
		return fmt.Errorf("column %d: %w", col+1, err)
	}
	return nil
}

// Binary sets a column from PostgreSQL's binary format; see HasBinary. v must not change until Next.
func (w *Appender) Binary(col int, v []byte) error { return w.cols[col].bin(&w.cols[col], w.n, v) }

// Varchar sets a VARCHAR column of the current row. The caller may reuse v.
func (w *Appender) Varchar(col int, v []byte) { _ = putText(&w.cols[col], w.n, owned(v)) }

// Blob sets a BLOB column of the current row. The caller may reuse v.
func (w *Appender) Blob(col int, v []byte) { _ = putBytes(&w.cols[col], w.n, owned(v)) }

// owned copies a value that longs does not copy.
func owned(v []byte) []byte {
	if len(v) >= maxWaiting {
		return bytes.Clone(v)
	}
	return v
}

// Set sets a column of the current row. T must have the memory layout of the column's DuckDB type.
func Set[T any](w *Appender, col int, v T) { at[T](&w.cols[col], w.n, v) }

func at[T any](c *cell, i int, v T) { *place[T](c, i) = v }

func place[T any](c *cell, i int) *T {
	var v T
	return (*T)(unsafe.Add(c.ptr, uintptr(i)*unsafe.Sizeof(v)))
}

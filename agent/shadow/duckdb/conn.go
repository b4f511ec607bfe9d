package duckdb

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// Conn is a DuckDB connection. Only Interrupt may be called concurrently with other methods.
type Conn struct {
	db          *DB
	c           duck.Connection
	zone        string               // the session's TimeZone
	ordered     bool                 // see inOrder
	smallBuffer bool                 // see LimitReadAhead
	pooled      bool                 // has been returned before; guarded by DB.mu
	begun       bool                 // a transaction is open
	controls    map[string]*prepared // see control

	mu              sync.Mutex // guards the fields below against Interrupt
	closed          bool
	uninterruptible bool // see control

	interrupted atomic.Bool // since the last query began
}

// Return gives a borrowed connection back for reuse. It must have no temporary tables.
func (c *Conn) Return() {
	d := c.db
	d.mu.Lock()
	if d.closed || d.Invalid() || c.begun || len(d.idle) >= maxIdle {
		d.mu.Unlock()
		c.Close()
		return
	}
	delete(d.conns, c)
	d.idle, c.pooled = append(d.idle, c), true
	d.mu.Unlock()
}

// SetTimeZone sets the session's time zone.
func (c *Conn) SetTimeZone(zone string) error {
	if c.zone == zone {
		return nil
	}
	err := c.ExecAlone("SET TimeZone = " + quote.Standard(zone))
	if err == nil {
		c.zone = zone
	}
	return err
}

// LimitReadAhead limits the rows that a stream computes in advance to about one chunk, or removes that limit. DuckDB
// counts every string in its buffer of 1 MB as 16 bytes, so long strings would take gigabytes outside its memory limit.
func (c *Conn) LimitReadAhead(on bool) error {
	if c.smallBuffer == on {
		return nil
	}
	sql := "RESET streaming_buffer_size"
	if on {
		sql = "SET streaming_buffer_size = '32KiB'"
	}
	err := c.ExecAlone(sql)
	if err == nil {
		c.smallBuffer = on
	}
	return err
}

// Close rolls back any open transaction and closes the connection. It is idempotent.
func (c *Conn) Close() {
	// Disconnecting would hide a failed rollback, after which the transaction's tables conflict with every later one.
	if c.begun {
		_ = c.Rollback() // a failure invalidates the database
	}
	c.disconnect()
	c.db.mu.Lock()
	defer c.db.mu.Unlock()
	delete(c.db.conns, c)
}

func (c *Conn) disconnect() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.closed = true
		for _, s := range c.controls {
			s.close()
		}
		clear(c.controls)
		duck.Disconnect(&c.c)
	}
}

const interruptEach = 10 * time.Millisecond

// Within interrupts the connection's statements when ctx ends, until stop is called. The interrupt is repeated, because
// DuckDB clears it when the next statement begins, and one query can run several statements.
func (c *Conn) Within(ctx context.Context) (stop func()) {
	running, end := context.WithCancel(context.Background())
	ended := make(chan struct{})
	unwatch := context.AfterFunc(ctx, func() {
		defer close(ended)
		for range pace.Every(running, interruptEach) {
			c.Interrupt()
		}
	})
	return func() {
		end()
		if !unwatch() {
			<-ended // a late interrupt would cancel the next user's statement
		}
	}
}

// Interrupt cancels the running statement, if any.
func (c *Conn) Interrupt() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed && !c.uninterruptible {
		c.interrupted.Store(true)
		duck.Interrupt(c.c)
	}
}

// failed converts a DuckDB message to an error. A fatal error invalidates the database until it is reopened.
func (c *Conn) failed(typ ErrorType, message string) error {
	err := newError(typ, message)
	if err.Type == Fatal {
		c.db.InvalidateAfter(err)
	}
	return err
}

// Exec runs one statement, or several if there are no arguments, and discards the results. Outside a transaction, the
// statements run in a new one.
func (c *Conn) Exec(sql string, args ...any) error {
	end, err := c.enclose()
	if err != nil {
		return err
	}
	if err := c.ExecAlone(sql, args...); err != nil {
		_ = end(false) // the statement's error is the cause
		return err
	}
	return end(true)
}

// ExecAlone is Exec without an enclosing transaction, for statements that read no table, such as CHECKPOINT.
func (c *Conn) ExecAlone(sql string, args ...any) error {
	if err := c.db.Err(); err != nil {
		return err
	}
	var all duck.ExtractedStatements
	n := duck.ExtractStatements(c.c, sql, &all)
	defer duck.DestroyExtracted(&all)
	if n == 0 {
		return c.failed(duck.ErrorTypeInvalid, duck.ExtractStatementsError(all))
	}
	for i := range n {
		s := &prepared{}
		err := c.bind(s, duck.PrepareExtractedStatement(c.c, all, i, &s.p), args)
		if err == nil {
			err = c.run(s)
		}
		s.close()
		if err != nil {
			return err
		}
	}
	return nil
}

// run runs a statement and discards its result.
func (c *Conn) run(s *prepared) error {
	if err := c.db.Err(); err != nil {
		return err
	}
	var res duck.Result
	defer duck.DestroyResult(&res)
	return c.execute(s, false, &res)
}

// execute starts a statement, and waits until res has its result or, for a stream, its first rows.
func (c *Conn) execute(s *prepared, streams bool, res *duck.Result) error {
	start := duck.PendingPrepared
	if streams {
		start = duck.PendingPreparedStreaming
	}

	var pending duck.PendingResult
	defer duck.DestroyPending(&pending)
	state := duck.PendingStateError
	if start(s.p, &pending) == duck.StateSuccess {
		state = work(pending, streams)
	}
	switch state {
	case duck.PendingStateNoTasksAvailable:
		return errDeadlock
	case duck.PendingStateError:
		return c.failed(duck.ErrorTypeInvalid, duck.PendingError(pending))
	}
	if duck.ExecutePending(pending, res) != duck.StateSuccess {
		return c.failed(duck.ResultErrorType(res), duck.ResultError(res))
	}
	return nil
}

// ExecAll runs statements in order and stops at the first error.
func (c *Conn) ExecAll(sqls ...string) error {
	for _, s := range sqls {
		if err := c.Exec(s); err != nil {
			return err
		}
	}
	return nil
}

type prepared struct{ p duck.PreparedStatement }

// close destroys the statement. s may be nil.
func (s *prepared) close() {
	if s != nil {
		duck.DestroyPrepare(&s.p)
	}
}

func (c *Conn) prepare(sql string, args []any) (*prepared, error) {
	if err := c.db.Err(); err != nil {
		return nil, err
	}
	s := &prepared{}
	if err := c.bind(s, duck.Prepare(c.c, sql, &s.p), args); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// bind binds a statement's parameters, unless state shows that preparing it has failed.
func (c *Conn) bind(s *prepared, state duck.State, args []any) error {
	if state != duck.StateSuccess {
		return c.failed(duck.ErrorTypeInvalid, duck.PrepareError(s.p))
	}
	for i, a := range args {
		if bind(s.p, duck.IdxT(i+1), a) != duck.StateSuccess {
			return fmt.Errorf("bind parameter %d", i+1)
		}
	}
	return nil
}

func bind(p duck.PreparedStatement, i duck.IdxT, a any) duck.State {
	switch v := a.(type) {
	case nil:
		return duck.BindNull(p, i)
	case string:
		return duck.BindVarchar(p, i, v)
	case *string:
		if v == nil {
			return duck.BindNull(p, i)
		}
		return duck.BindVarchar(p, i, *v)
	case int:
		return duck.BindInt64(p, i, int64(v))
	case int64:
		return duck.BindInt64(p, i, v)
	case int32:
		return duck.BindInt32(p, i, v)
	case uint32:
		return duck.BindUInt32(p, i, v)
	case uint64:
		return duck.BindUInt64(p, i, v)
	case float64:
		return duck.BindDouble(p, i, v)
	case bool:
		return duck.BindBoolean(p, i, v)
	case []byte:
		return duck.BindBlob(p, i, v)
	case time.Time:
		if v.IsZero() {
			return duck.BindNull(p, i)
		}
		return duck.BindTimestampTZ(p, i, duck.NewTimestamp(v.UnixMicro()))
	case time.Duration:
		return duck.BindVarchar(p, i, strconv.FormatInt(v.Microseconds(), 10)+" microseconds")
	case fmt.Stringer:
		return duck.BindVarchar(p, i, v.String())
	}
	return duck.StateError
}

// Rows runs a small query and returns its rows as int64, float64, bool, string, time.Time or nil.
func (c *Conn) Rows(sql string, args ...any) (out [][]any, err error) {
	err = c.Each(context.Background(), sql, args, func(cols []result.Column, i int) error {
		row := make([]any, len(cols))
		for j := range cols {
			row[j] = Value(&cols[j], i)
		}
		out = append(out, row)
		return nil
	})
	return out, err
}

// Each runs a query and calls do for each row, until ctx ends.
func (c *Conn) Each(ctx context.Context, sql string, args []any, do func(cols []result.Column, i int) error) error {
	r, err := c.stream(ctx, sql, args, nil, func(bool) error { return nil })
	if err != nil {
		return err
	}
	defer r.Close()
	for b, err := range result.Batches(ctx, r) {
		if err != nil {
			return err
		}
		for i := range b.Len {
			if err := do(b.Columns, i); err != nil {
				return err
			}
		}
	}
	return nil
}

// One runs a query that returns a single value. ok is false for no row or NULL.
func One[T any](c *Conn, sql string, args ...any) (v T, ok bool, err error) {
	rows, err := c.Rows(sql, args...)
	if err != nil || len(rows) == 0 {
		return v, false, err
	}
	v, ok = rows[0][0].(T)
	return v, ok, nil
}

// Row is the first row of a result from Rows.
type Row struct {
	rows [][]any
	err  error
}

// First returns the first row of a result from Rows.
func First(rows [][]any, err error) Row { return Row{rows, err} }

// Scan stores the row's values in pointers, converting between numeric types. If there is no row or a value is NULL,
// the target is not changed.
func (r Row) Scan(to ...any) error {
	if r.err == nil && len(r.rows) > 0 {
		for i, p := range to {
			assign(reflect.ValueOf(p).Elem(), r.rows[0][i])
		}
	}
	return r.err
}

// Collect converts a result from Rows to single values or, if it has several columns, to structs by field position.
func Collect[T any](rows [][]any, err error) ([]T, error) {
	all := make([]T, len(rows))
	for n, row := range rows {
		for i, v := range row {
			to := reflect.ValueOf(&all[n]).Elem()
			if len(row) > 1 {
				to = to.Field(i)
			}
			assign(to, v)
		}
	}
	return all, err
}

func assign(to reflect.Value, v any) {
	if v != nil {
		to.Set(reflect.ValueOf(v).Convert(to.Type()))
	}
}

// pgEpoch is PostgreSQL's epoch in Unix microseconds.
const pgEpoch = 946684800 * int64(1e6)

// Value returns one value of a column, converted as by Rows.
func Value(c *result.Column, i int) any {
	if c.Null(i) {
		return nil
	}
	switch c.Kind {
	case result.Bool:
		return c.Ints[i] != 0
	case result.Int, result.Time:
		return c.Ints[i]
	case result.Float:
		return c.Floats[i]
	case result.Decimal:
		if c.Bigs != nil {
			return c.Bigs[i].Int64()
		}
		return c.Ints[i]
	case result.Timestamp:
		return time.UnixMicro(c.Ints[i] + pgEpoch).UTC()
	case result.Date:
		return time.Unix((c.Ints[i]+pgEpochDays)*86400, 0).UTC()
	case result.Interval:
		return c.Intervals[i]
	}
	return string(c.Bytes[i])
}

// Time converts a value from Rows to a time, which is zero for NULL.
func Time(v any) time.Time { t, _ := v.(time.Time); return t }

// CreateTemp creates a temporary table from a small relation.
func (c *Conn) CreateTemp(t result.Table) error {
	columns := make([]string, len(t.Columns))
	for i, col := range t.Columns {
		columns[i] = quote.Ident(col.Name) + " " + col.Type
	}
	if err := c.ExecAlone("CREATE OR REPLACE TEMP TABLE " + quote.Ident(t.Name) + " (" + strings.Join(columns, ", ") +
		")"); err != nil {
		return err
	}

	const batchRows = 100 // a statement costs far more than a row
	row := "(?" + strings.Repeat(", ?", len(columns)-1) + ")"
	for batch := range slices.Chunk(t.Rows, batchRows) {
		insert := "INSERT INTO " + quote.Ident(t.Name) + " VALUES " + row + strings.Repeat(", "+row, len(batch)-1)
		if err := c.ExecAlone(insert, slices.Concat(batch...)...); err != nil {
			return err
		}
	}
	return nil
}

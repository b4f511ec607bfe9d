package duckdb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/result"
)

// Conn is one connection, used by one goroutine at a time. Only Interrupt may be called from another.
type Conn struct {
	db       *DB
	c        duck.Connection
	zone     string               // its TimeZone
	ordered  bool                 // see inOrder
	begun    bool                 // a transaction is open
	controls map[string]*prepared // see control

	mu        sync.Mutex // between Interrupt and what follows
	closed    bool
	sheltered bool // see control

	interrupted atomic.Bool // since the last query began
}

// Return ends the use of a borrowed connection and keeps it for the next one. It must have no temporary table.
func (c *Conn) Return() {
	d := c.db
	d.mu.Lock()
	if d.closed || d.Invalid() || c.begun || len(d.idle) >= maxIdle {
		d.mu.Unlock()
		c.Close()
		return
	}
	delete(d.conns, c)
	d.idle = append(d.idle, c)
	d.mu.Unlock()
}

// SetTimeZone sets the time zone of all that runs from now on.
func (c *Conn) SetTimeZone(zone string) error {
	if c.zone == zone {
		return nil
	}
	err := c.ExecAlone("SET TimeZone = " + Quote(zone))
	if err == nil {
		c.zone = zone
	}
	return err
}

// Close ends the connection, and an open transaction without effect. A second call does nothing.
func (c *Conn) Close() {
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

// interruptEach is the time between two interruptions of a statement that has to end.
const interruptEach = 10 * time.Millisecond

// Within has whatever the connection runs end with ctx, until stop is called. DuckDB forgets an interruption when the
// next statement begins, and a query is several to it, so one alone may be lost.
func (c *Conn) Within(ctx context.Context) (stop func()) {
	over, ended := make(chan struct{}), make(chan struct{})
	unwatch := context.AfterFunc(ctx, func() {
		defer close(ended)
		tick := time.NewTicker(interruptEach)
		defer tick.Stop()
		for {
			c.Interrupt()
			select {
			case <-over:
				return
			case <-tick.C:
			}
		}
	})
	return func() {
		if !unwatch() {
			close(over)
			<-ended // a later interruption would end somebody else's statement
		}
	}
}

// Interrupt ends the statement that is running, if one is.
func (c *Conn) Interrupt() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed && !c.sheltered {
		c.interrupted.Store(true)
		duck.Interrupt(c.c)
	}
}

// failed makes an error of DuckDB's message. After a fatal one nothing runs until the file is open again.
func (c *Conn) failed(typ ErrorType, message string) error {
	err := newError(typ, message)
	if err.Type == Fatal {
		c.db.Invalidate()
	}
	return err
}

// Exec runs one statement, or several when there are no arguments, and throws its rows away. Unless a transaction is open,
// they have one together.
func (c *Conn) Exec(sql string, args ...any) error {
	end, err := c.enclose()
	if err != nil {
		return err
	}
	err = c.ExecAlone(sql, args...)
	return cmp.Or(err, end(err == nil))
}

// ExecAlone is Exec without a transaction around it, for statements that read no table, such as CHECKPOINT.
func (c *Conn) ExecAlone(sql string, args ...any) error {
	if c.db.Invalid() {
		return ErrInvalid
	}
	var all duck.ExtractedStatements
	n := duck.ExtractStatements(c.c, sql, &all)
	defer duck.DestroyExtracted(&all)
	if n == 0 {
		return c.failed(duck.ErrorTypeInvalid, duck.ExtractStatementsError(all))
	}
	for i := range n {
		s := &prepared{}
		if duck.PrepareExtractedStatement(c.c, all, i, &s.p) != duck.StateSuccess {
			err := c.failed(duck.ErrorTypeInvalid, duck.PrepareError(s.p))
			s.close()
			return err
		}
		if err := c.finish(s, args); err != nil {
			return err
		}
	}
	return nil
}

// finish binds a statement's parameters, runs it and closes it.
func (c *Conn) finish(s *prepared, args []any) error {
	defer s.close()
	if err := s.bind(args); err != nil {
		return err
	}
	return c.run(s)
}

// run runs a statement to its end.
func (c *Conn) run(s *prepared) error {
	if c.db.Invalid() {
		return ErrInvalid
	}
	var pending duck.PendingResult
	defer duck.DestroyPending(&pending)
	if duck.PendingPrepared(s.p, &pending) != duck.StateSuccess {
		return c.failed(duck.ErrorTypeInvalid, duck.PendingError(pending))
	}
	if !work(pending) {
		return c.failed(duck.ErrorTypeInvalid, duck.PendingError(pending))
	}
	var res duck.Result
	defer duck.DestroyResult(&res)
	if duck.ExecutePending(pending, &res) != duck.StateSuccess {
		return c.failed(duck.ResultErrorType(&res), duck.ResultError(&res))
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

// prepared is one prepared statement with its parameters bound.
type prepared struct{ p duck.PreparedStatement }

func (s *prepared) close() { duck.DestroyPrepare(&s.p) }

func (c *Conn) prepare(sql string, args []any) (*prepared, error) {
	if c.db.Invalid() {
		return nil, ErrInvalid
	}
	s := &prepared{}
	if duck.Prepare(c.c, sql, &s.p) != duck.StateSuccess {
		err := c.failed(duck.ErrorTypeInvalid, duck.PrepareError(s.p))
		s.close()
		return nil, err
	}
	if err := s.bind(args); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *prepared) bind(args []any) error {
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

// Each runs a query and gives its rows one by one. It ends with ctx.
func (c *Conn) Each(ctx context.Context, sql string, args []any, do func(cols []result.Column, i int) error) error {
	r, err := c.stream(ctx, sql, args, nil, func(bool) error { return nil })
	if err != nil {
		return err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for i := range b.Len {
			if err := do(b.Columns, i); err != nil {
				return err
			}
		}
	}
}

// One runs a query of one row and one column; ok is false when it gave no row or a NULL.
func One[T any](c *Conn, sql string, args ...any) (v T, ok bool, err error) {
	rows, err := c.Rows(sql, args...)
	if err != nil || len(rows) == 0 {
		return v, false, err
	}
	v, ok = rows[0][0].(T)
	return v, ok, nil
}

// pgEpoch is PostgreSQL's zero of time, in microseconds of Unix time.
const pgEpoch = 946684800 * int64(1e6)

// Value gives one value of a column as Rows does.
func Value(c *result.Column, i int) any {
	if c.Null(i) {
		return nil
	}
	switch c.Kind {
	case result.Bool:
		return c.Ints[i] != 0
	case result.Int:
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
		return time.Unix((c.Ints[i]+10957)*86400, 0).UTC()
	case result.Interval:
		return c.Intervals[i]
	case result.Time:
		return c.Ints[i]
	}
	return string(c.Bytes[i])
}

// Time is a value that Rows gave as a point in time, zero if it is NULL.
func Time(v any) time.Time { t, _ := v.(time.Time); return t }

// CreateTemp makes a temporary table of a small relation.
func (c *Conn) CreateTemp(t result.Table) error {
	columns, marks := make([]string, len(t.Columns)), make([]string, len(t.Columns))
	for i, col := range t.Columns {
		columns[i], marks[i] = Ident(col.Name)+" "+col.Type, "$"+strconv.Itoa(i+1)
	}
	if err := c.ExecAlone("CREATE OR REPLACE TEMP TABLE " + Ident(t.Name) + " (" + strings.Join(columns, ", ") +
		")"); err != nil {
		return err
	}
	insert := "INSERT INTO " + Ident(t.Name) + " VALUES (" + strings.Join(marks, ", ") + ")"
	for _, row := range t.Rows {
		if err := c.ExecAlone(insert, row...); err != nil {
			return err
		}
	}
	return nil
}

// Ident writes a name as an identifier of SQL.
func Ident(s string) string { return `"` + strings.ReplaceAll(s, `"`, `""`) + `"` }

// Quote writes a text as a literal of SQL.
func Quote(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

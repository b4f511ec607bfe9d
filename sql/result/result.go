// Package result defines how rows are passed around: columnar batches from the shadow and encoded rows from the mirror.
// It is independent of any database or protocol.
package result

import (
	"context"
	"errors"
	"io"
	"iter"
	"math/big"
)

// Field describes one result column as in PostgreSQL's RowDescription.
type Field struct {
	Name     string
	TableOID uint32
	AttNum   uint16
	TypeOID  uint32
	TypeSize int16
	TypMod   int32
	Enum     bool // the binary format equals the text format
}

// Kind says which slice of a Column holds its values.
type Kind uint8

// Text holds PostgreSQL's text form of any type that has no other kind. Encoded holds values that the mirror has
// already encoded in the client's requested format.
const (
	Text      Kind = iota // Bytes
	Bool                  // Ints: 0 or 1
	Int                   // Ints: int2, int4, int8, oid, pg_lsn
	Float                 // Floats: float4, float8
	Decimal               // Bigs or Ints, unscaled, with Scale
	Bytea                 // Bytes
	Date                  // Ints: days since 2000-01-01; math.MaxInt64 and MinInt64 are the infinities
	Time                  // Ints: microseconds of the day, up to and including 24:00:00
	Timestamp             // Ints: microseconds since 2000-01-01 00:00; the infinities as in Date; also timestamptz, in UTC
	Interval              // Intervals
	UUID                  // Bytes: 16 each
	Encoded               // Bytes, nil for NULL
)

// Span is an interval in PostgreSQL's three independent parts.
type Span struct {
	Months, Days int32
	Micros       int64
}

// Column holds one column of a batch. Only the slice that Kind names is set. Nulls is nil when no value is NULL.
type Column struct {
	Kind      Kind
	Scale     int // Decimal: digits after the point
	Nulls     []bool
	Ints      []int64
	Floats    []float64
	Bytes     [][]byte
	Bigs      []*big.Int // Decimal beyond 64 bits; Ints is nil then
	Intervals []Span
}

// Null reports whether row i is NULL.
func (c *Column) Null(i int) bool {
	if c.Kind == Encoded {
		return c.Bytes[i] == nil
	}
	return c.Nulls != nil && c.Nulls[i]
}

// Batch is a set of rows in columnar form. It is valid until the next call to Next on its Rows.
type Batch struct {
	Len     int
	Columns []Column
}

// Rows is a stream of batches. Next returns io.EOF after the last batch; Tag is valid from then on. Close may be called
// at any time, and more than once.
type Rows interface {
	Fields() []Field
	Next(ctx context.Context) (*Batch, error)
	Tag() string
	Close() error
}

// Batches iterates over the remaining batches, and stops after an error.
func Batches(ctx context.Context, r Rows) iter.Seq2[*Batch, error] {
	return func(yield func(*Batch, error) bool) {
		for {
			b, err := r.Next(ctx)
			if errors.Is(err, io.EOF) || !yield(b, err) || err != nil {
				return
			}
		}
	}
}

// Live may be implemented by slowly arriving Rows. Each batch is flushed to the client before the next is read.
type Live interface{ Live() bool }

// Pauser may be implemented by Rows with a timeout. Pause signals that reading pauses until the next call to Next, as
// when a portal is suspended.
type Pauser interface{ Pause() }

// SnapshotReleaser may be implemented by Rows that hold a snapshot. Leave releases it and discards all rows after the current
// batch; ended reports that there were none.
type SnapshotReleaser interface {
	Leave() (ended bool, err error)
}

// ReleaseSnapshot releases the snapshot of r. Rows without a snapshot remain readable.
func ReleaseSnapshot(r Rows) (ended bool, err error) {
	if leaving, ok := r.(SnapshotReleaser); ok {
		return leaving.Leave()
	}
	return true, nil
}

// Pause calls r.Pause if r implements Pauser.
func Pause(r Rows) {
	if p, ok := r.(Pauser); ok {
		p.Pause()
	}
}

// Table is a small relation held in memory, such as the list of requests. Values are string, int64, float64, bool,
// time.Time or nil.
type Table struct {
	Name    string
	Columns []TableColumn
	Rows    [][]any
}

// TableColumn is the name and DuckDB type of a Table's column.
type TableColumn struct {
	Name string
	Type string
}

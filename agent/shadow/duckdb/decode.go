package duckdb

import (
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/result"
)

// stringT is DuckDB's string: up to twelve bytes inline, else a prefix and a pointer.
type stringT struct {
	length uint32
	prefix [4]byte
	ptr    *byte
}

func (s *stringT) bytes() []byte {
	if s.length <= 12 {
		return unsafe.Slice((*byte)(unsafe.Pointer(&s.prefix)), s.length)
	}
	return unsafe.Slice(s.ptr, s.length)
}

type integer interface {
	~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~uint64
}

func grow[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n)
	}
	return s[:n]
}

func ints[T integer](k result.Kind) func(*codec, unsafe.Pointer, int, *result.Column) {
	return func(_ *codec, data unsafe.Pointer, n int, c *result.Column) {
		c.Kind, c.Ints = k, grow(c.Ints, n)
		for i, v := range unsafe.Slice((*T)(data), n) {
			c.Ints[i] = int64(v)
		}
	}
}

func floats[T float32 | float64](_ *codec, data unsafe.Pointer, n int, c *result.Column) {
	c.Kind, c.Floats = result.Float, grow(c.Floats, n)
	for i, v := range unsafe.Slice((*T)(data), n) {
		c.Floats[i] = float64(v)
	}
}

func texts(k result.Kind) func(*codec, unsafe.Pointer, int, *result.Column) {
	return func(_ *codec, data unsafe.Pointer, n int, c *result.Column) {
		c.Kind, c.Bytes = k, grow(c.Bytes, n)
		strs := unsafe.Slice((*stringT)(data), n)
		for i := range strs {
			if c.Nulls != nil && c.Nulls[i] {
				c.Bytes[i] = nil
				continue
			}
			c.Bytes[i] = strs[i].bytes()
		}
	}
}

func readDecimal(d *codec, data unsafe.Pointer, n int, c *result.Column) {
	switch d.inner {
	case duck.TypeSmallInt:
		ints[int16](result.Decimal)(d, data, n, c)
	case duck.TypeInteger:
		ints[int32](result.Decimal)(d, data, n, c)
	case duck.TypeBigInt:
		ints[int64](result.Decimal)(d, data, n, c)
	default:
		c.Kind, c.Bigs = result.Decimal, grow(c.Bigs, n)
		for i, v := range unsafe.Slice((*hugeint)(data), n) {
			c.Bigs[i] = v.get(new(big.Int))
		}
	}
	c.Scale = d.scale
}

// instants returns a reader of dates or timestamps, which it converts to PostgreSQL's epoch and infinities.
func instants[T int32 | int64](k result.Kind, infinity T, epoch int64) func(*codec, unsafe.Pointer, int, *result.Column) {
	return func(_ *codec, data unsafe.Pointer, n int, c *result.Column) {
		c.Kind, c.Ints = k, grow(c.Ints, n)
		for i, v := range unsafe.Slice((*T)(data), n) {
			switch v {
			case infinity:
				c.Ints[i] = math.MaxInt64
			case -infinity:
				c.Ints[i] = math.MinInt64
			default:
				c.Ints[i] = int64(v) - epoch
			}
		}
	}
}

func readInterval(_ *codec, data unsafe.Pointer, n int, c *result.Column) {
	c.Kind, c.Intervals = result.Interval, grow(c.Intervals, n)
	copy(c.Intervals, unsafe.Slice((*result.Span)(data), n)) // months, days, micros: the same layout
}

func readUUID(_ *codec, data unsafe.Pointer, n int, c *result.Column) {
	c.Kind, c.Bytes = result.UUID, grow(c.Bytes, n)
	buf := make([]byte, 16*n)
	for i, v := range unsafe.Slice((*hugeint)(data), n) {
		b := buf[16*i : 16*i+16 : 16*i+16]
		binary.BigEndian.PutUint64(b, uint64(v.upper)^1<<63)
		binary.BigEndian.PutUint64(b[8:], v.lower)
		c.Bytes[i] = b
	}
}

func readNull(_ *codec, _ unsafe.Pointer, n int, c *result.Column) {
	c.Kind, c.Bytes, c.Nulls = result.Text, make([][]byte, n), slices.Repeat([]bool{true}, n)
}

// column converts a vector of a result, reusing the buffers of c.
func (d *codec) column(v duck.Vector, n int, c *result.Column) {
	nulls := c.Nulls
	c.Nulls = nil
	if mask := duck.VectorGetValidity(v); mask != nil {
		words := unsafe.Slice((*uint64)(mask), (n+63)/64)
		for i := range n {
			if words[i/64]&(1<<(i%64)) == 0 {
				if c.Nulls == nil {
					c.Nulls = grow(nulls, n)
					clear(c.Nulls)
				}
				c.Nulls[i] = true
			}
		}
	}
	d.read(d, duck.VectorGetData(v), n, c)
}

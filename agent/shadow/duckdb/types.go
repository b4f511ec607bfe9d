package duckdb

import (
	"math"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"

	"encoding/binary"
	"foreshadow/sql/result"
	"foreshadow/sql/types"
	"math/big"
	"slices"
)

// dataType describes how the values of a DuckDB type are read and written. Only the types of stored columns have
// converters. put takes PostgreSQL's text format with DateStyle ISO, IntervalStyle postgres, bytea_output hex and time
// zone UTC. bin takes the binary format, and stores the same value.
type dataType struct {
	name     string
	oid      uint32 // the default PostgreSQL type
	read     reader
	put, bin converter
}

// reader converts the n values of a vector.
type reader func(d *codec, data unsafe.Pointer, n int, c *result.Column)

// converter stores a value in row i of a column.
type converter func(c *cell, i int, v []byte) error

// dataTypes lists the types that a statement may return. The engine casts other types to text.
var dataTypes = map[duck.Type]dataType{
	duck.TypeBoolean:     {"BOOLEAN", types.Bool, ints[uint8](result.Bool), parsed(parseBool), sized(1, binBool)},
	duck.TypeTinyInt:     {"TINYINT", types.Int2, ints[int8](result.Int), nil, nil},
	duck.TypeSmallInt:    {"SMALLINT", types.Int2, ints[int16](result.Int), putInt[int16], sized(2, bin16)},
	duck.TypeInteger:     {"INTEGER", types.Int4, ints[int32](result.Int), putInt[int32], sized(4, bin32)},
	duck.TypeBigInt:      {"BIGINT", types.Int8, ints[int64](result.Int), putInt[int64], sized(8, bin64)},
	duck.TypeUTinyInt:    {"UTINYINT", types.Int2, ints[uint8](result.Int), nil, nil},
	duck.TypeUSmallInt:   {"USMALLINT", types.Int4, ints[uint16](result.Int), nil, nil},
	duck.TypeUInteger:    {"UINTEGER", types.OID, ints[uint32](result.Int), putInt[uint32], sized(4, bin32)},
	duck.TypeUBigInt:     {"UBIGINT", types.LSN, ints[uint64](result.Int), parsed(parseLSN), sized(8, bin64)},
	duck.TypeFloat:       {"FLOAT", types.Float4, floats[float32], parsed(parseFloat[float32]), sized(4, bin32)},
	duck.TypeDouble:      {"DOUBLE", types.Float8, floats[float64], parsed(parseFloat[float64]), sized(8, bin64)},
	duck.TypeHugeInt:     {"HUGEINT", types.Numeric, readDecimal, nil, nil},
	duck.TypeDecimal:     {"DECIMAL", types.Numeric, readDecimal, putDecimal, binDecimal},
	duck.TypeVarchar:     {"VARCHAR", types.Text, texts(result.Text), putText, nil},
	duck.TypeBlob:        {"BLOB", types.Bytea, texts(result.Bytea), putBytea, putBytes},
	duck.TypeDate:        {"DATE", types.Date, readDate, parsed(parseDate), sized(4, binDate)},
	duck.TypeTime:        {"TIME", types.Time, ints[int64](result.Time), parsed(parseClock), sized(8, bin64)},
	duck.TypeTimestamp:   {"TIMESTAMP", types.Timestamp, readTimestamp, putTimestamp, sized(8, binTimestamp)},
	duck.TypeTimestampTZ: {"TIMESTAMPTZ", types.TimestampTZ, readTimestamp, putTimestamp, sized(8, binTimestamp)},
	duck.TypeInterval:    {"INTERVAL", types.Interval, readInterval, parsed(parseInterval), sized(16, binInterval)},
	duck.TypeUUID:        {"UUID", types.UUID, readUUID, putUUID, sized(16, binUUID)},
	duck.TypeSQLNull:     {"NULL", types.Text, readNull, nil, nil},
}

var (
	readDate      = instants[int32](result.Date, math.MaxInt32, pgEpochDays)
	readTimestamp = instants[int64](result.Timestamp, math.MaxInt64, pgEpoch)
	putTimestamp  = parsed(parseTimestamp)
)

// typeNamed returns the type with a name in dataTypes.
func typeNamed(name string) duck.Type {
	for id, t := range dataTypes {
		if t.name == name {
			return id
		}
	}
	return duck.TypeInvalid
}

// codec converts the values of one column.
type codec struct {
	dataType
	inner duck.Type // physical type of a decimal
	scale int
}

func newCodec(t duck.LogicalType) codec {
	id := duck.GetTypeId(t)
	if id == duck.TypeDecimal {
		return codec{dataTypes[id], duck.DecimalInternalType(t), int(duck.DecimalScale(t))}
	}
	return codec{dataType: dataTypes[id]}
}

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

func grow[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }

func ints[T int8 | int16 | int32 | int64 | uint8 | uint16 | uint32 | uint64](k result.Kind) reader {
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

func texts(k result.Kind) reader {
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
			c.Bigs[i] = v.small(0).Big(new(big.Int))
		}
	}
	c.Scale = d.scale
}

// instants returns a reader of dates or timestamps, which it converts to PostgreSQL's epoch and infinities.
func instants[T int32 | int64](k result.Kind, infinity T, epoch int64) reader {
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

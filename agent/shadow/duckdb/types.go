package duckdb

import (
	"math"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/result"
	"foreshadow/sql/types"
)

// dataType describes how the values of a DuckDB type are read and written. Only the types of stored columns have
// converters. put takes PostgreSQL's text format with DateStyle ISO, IntervalStyle postgres, bytea_output hex and time
// zone UTC. bin takes the binary format, and stores the same value.
type dataType struct {
	name     string
	oid      uint32 // the default PostgreSQL type
	read     func(d *codec, data unsafe.Pointer, n int, c *result.Column)
	put, bin converter
}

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

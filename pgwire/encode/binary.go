package encode

import (
	"encoding/binary"
	"math"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// OIDs of types with a binary format that sql/types does not list.
const (
	oidChar       = 18
	oidXID        = 28
	oidCID        = 29
	oidCIDR       = 650
	oidInet       = 869
	oidTimeTZ     = 1266
	oidRefCursor  = 1790
	oidCString    = 2275
	oidJSONPath   = 4072
	oidXID8       = 5069
	oidPgNodeTree = 194
)

// representation is a column kind together with the type that it holds.
type representation struct {
	kind result.Kind
	oid  uint32
}

var binaryFuncs = map[representation]appendFunc{
	{result.Bool, types.Bool}:             boolean(1, 0),
	{result.Int, types.Int2}:              binaryInt[int16](2, "smallint"),
	{result.Int, types.Int4}:              binaryInt[int32](4, "integer"),
	{result.Int, types.Int8}:              binaryInt8,
	{result.Int, types.LSN}:               binaryInt8,
	{result.Int, oidXID8}:                 binaryInt8,
	{result.Int, types.OID}:               binaryInt[uint32](4, "OID"),
	{result.Int, oidXID}:                  binaryInt[uint32](4, "OID"),
	{result.Int, oidCID}:                  binaryInt[uint32](4, "OID"),
	{result.Int, types.Numeric}:           binaryDecimal,
	{result.Decimal, types.Numeric}:       binaryDecimal,
	{result.Float, types.Float4}:          binaryFloat4,
	{result.Float, types.Float8}:          binaryFloat8,
	{result.Bytea, types.Bytea}:           encoded,
	{result.UUID, types.UUID}:             encoded,
	{result.Date, types.Date}:             binaryDate,
	{result.Time, types.Time}:             binaryInt8,
	{result.Timestamp, types.Timestamp}:   binaryInt8,
	{result.Timestamp, types.TimestampTZ}: binaryInt8,
	{result.Interval, types.Interval}:     binaryInterval,
}

// pickBinary returns the binary encoder for a column kind and declared type, or nil.
func pickBinary(kind result.Kind, f result.Field) appendFunc {
	if kind == result.Text {
		return pickBinaryText(f)
	}
	return binaryFuncs[representation{kind, f.TypeOID}]
}

// Binary reports whether a column's type can be written in binary format from some kind.
func Binary(f result.Field) bool {
	for kind := result.Text; kind < result.Encoded; kind++ {
		if pickBinary(kind, f) != nil {
			return true
		}
	}
	return false
}

func binaryInt8(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	return binary.BigEndian.AppendUint64(dst, uint64(c.Ints[i])), nil
}

// binaryInt returns the encoder of an integer type of size bytes, which T represents.
func binaryInt[T int16 | int32 | uint32](size int, name string) appendFunc {
	return func(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
		if v := c.Ints[i]; v == int64(T(v)) {
			return binary.BigEndian.AppendUint64(dst, uint64(v)<<(64-8*size))[:len(dst)+size], nil
		}
		return dst, sqlerr.New(sqlerr.NumericOutOfRange, "%s out of range", name)
	}
}

func binaryFloat4(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	return binary.BigEndian.AppendUint32(dst, math.Float32bits(float32(c.Floats[i]))), nil
}

func binaryFloat8(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	return binary.BigEndian.AppendUint64(dst, math.Float64bits(c.Floats[i])), nil
}

// binaryDate maps the infinities to the ends of the 32-bit range.
func binaryDate(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	v := min(max(c.Ints[i], math.MinInt32), math.MaxInt32)
	return binary.BigEndian.AppendUint32(dst, uint32(int32(v))), nil
}

func binaryInterval(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	v := c.Intervals[i]
	return appendWords(binary.BigEndian.AppendUint64(dst, uint64(v.Micros)), uint32(v.Days), uint32(v.Months)), nil
}

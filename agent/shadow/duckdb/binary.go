package duckdb

import (
	"encoding/binary"
	"math"
	"strings"

	"foreshadow/sql/result"
)

// sized returns a converter for a binary format of n bytes.
func sized(n int, put converter) converter {
	return func(c *cell, i int, v []byte) error {
		if len(v) != n {
			return malformed(v)
		}
		return put(c, i, v)
	}
}

// HasBinary reports whether a DuckDB type accepts PostgreSQL's binary format.
func HasBinary(typ string) bool {
	if strings.HasPrefix(typ, "DECIMAL") {
		return narrow(typ)
	}
	return dataTypes[typeNamed(typ)].bin != nil
}

// narrow reports whether a DECIMAL fits into eight bytes.
func narrow(typ string) bool {
	digits, _, _ := strings.Cut(strings.TrimPrefix(typ, "DECIMAL("), ",")
	return len(digits) == 1 || digits <= "18" && len(digits) == 2
}

func binBool(c *cell, i int, v []byte) error { at(c, i, v[0] != 0); return nil }
func bin16(c *cell, i int, v []byte) error   { at(c, i, binary.BigEndian.Uint16(v)); return nil }
func bin32(c *cell, i int, v []byte) error   { at(c, i, binary.BigEndian.Uint32(v)); return nil }

func bin64(c *cell, i int, v []byte) error { at(c, i, binary.BigEndian.Uint64(v)); return nil }

// pgEpochDays is the number of days from DuckDB's epoch (1970) to PostgreSQL's (2000).
const pgEpochDays = 10957

func binDate(c *cell, i int, v []byte) error {
	switch days := int32(binary.BigEndian.Uint32(v)); days {
	case math.MaxInt32:
		at(c, i, int32(math.MaxInt32))
	case math.MinInt32:
		at(c, i, int32(-math.MaxInt32))
	default:
		at(c, i, days+pgEpochDays)
	}
	return nil
}

func binTimestamp(c *cell, i int, v []byte) error {
	switch us := int64(binary.BigEndian.Uint64(v)); us {
	case math.MaxInt64:
		at(c, i, int64(math.MaxInt64))
	case math.MinInt64:
		at(c, i, int64(-math.MaxInt64))
	default:
		if us > lastTimestamp {
			return malformed(v)
		}
		at(c, i, us+pgEpoch)
	}
	return nil
}

// lastTimestamp is DuckDB's largest timestamp in PostgreSQL's representation. It matches parseTimestamp.
const lastTimestamp = math.MaxInt64/86_400_000_000*86_400_000_000 - 1 - pgEpoch

func binInterval(c *cell, i int, v []byte) error {
	order := binary.BigEndian
	at(c, i, result.Span{Micros: int64(order.Uint64(v)), Days: int32(order.Uint32(v[8:])),
		Months: int32(order.Uint32(v[12:]))})
	return nil
}

func binUUID(c *cell, i int, v []byte) error {
	at(c, i, hugeint{binary.BigEndian.Uint64(v[8:]), int64(binary.BigEndian.Uint64(v) ^ 1<<63)})
	return nil
}

// The signs of a binary numeric. Other values mean NaN and infinity.
const (
	numericPositive = 0x0000
	numericNegative = 0x4000
)

// powers holds the powers of ten that fit into eight bytes.
var powers = [...]int64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18}

// binDecimal parses a binary numeric of at most 18 digits: group count, weight, sign, scale, then base-10000 groups.
func binDecimal(c *cell, i int, v []byte) error {
	if len(v) < 8 || len(v) != 8+2*int(binary.BigEndian.Uint16(v)) {
		return malformed(v)
	}
	weight, sign := int(int16(binary.BigEndian.Uint16(v[2:]))), binary.BigEndian.Uint16(v[4:])
	if sign != numericPositive && sign != numericNegative {
		return malformed(v)
	}

	n := int64(0)
	for at, e := 8, 4*weight+c.scale; at < len(v); at, e = at+2, e-4 {
		group := int64(binary.BigEndian.Uint16(v[at:]))
		switch {
		case group == 0:
		case e >= len(powers):
			return malformed(v)
		case e >= 0:
			n += group * powers[e]
		case e <= -4 || group%powers[-e] != 0:
			return malformed(v) // exceeds the column's scale
		default:
			n += group / powers[-e]
		}
	}

	if sign == numericNegative {
		n = -n
	}
	return c.integer(i, n)
}

// FitsBinary is Fits for the binary format.
func FitsBinary(duckType string, v []byte) bool {
	switch {
	case strings.HasPrefix(duckType, "DECIMAL"):
		return len(v) < 6 || v[4]&0xC0 != 0xC0
	case strings.HasPrefix(duckType, "TIMESTAMP"):
		return len(v) != 8 || int64(binary.BigEndian.Uint64(v)) <= lastTimestamp || binary.BigEndian.Uint64(v) == math.MaxInt64
	}
	return true
}

package duckdb

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/numeric"

	"foreshadow/sql/result"
)

var errText = errors.New("unexpected text form")

func malformed(v []byte) error { return fmt.Errorf("%w of %d bytes", errText, len(v)) }

// parsed returns a converter that stores the result of a parser.
func parsed[T any](parse func(string) (T, bool)) converter {
	return func(c *cell, i int, v []byte) error {
		value, ok := parse(text(v))
		if !ok {
			return malformed(v)
		}
		at(c, i, value)
		return nil
	}
}

func putText(c *cell, i int, v []byte) error {
	if !utf8.Valid(v) {
		v, c.long.octal = Octal(v, `\`), true
	}
	return putBytes(c, i, v)
}

// Octal escapes each invalid UTF-8 byte, which DuckDB rejects, as a backslash and three octal digits. PostgreSQL 16
// prints "char" values the same way.
func Octal(v []byte, backslash string) []byte {
	out := make([]byte, 0, 4*len(v))
	for len(v) > 0 {
		r, n := utf8.DecodeRune(v)
		if r == utf8.RuneError && n == 1 {
			out = fmt.Appendf(out, "%s%03o", backslash, v[0])
		} else {
			out = append(out, v[:n]...)
		}
		v = v[n:]
	}
	return out
}

func putBytes(c *cell, i int, v []byte) error {
	if len(v) <= len(short{}.bytes) {
		s := place[short](c, i) // write in place: copying a temporary would stall on these stores
		*s = short{size: uint32(len(v))}
		copy(s.bytes[:], v)
		return nil
	}
	*place[long](c, i) = long{size: uint32(len(v)), prefix: [4]byte(v), at: c.long.keep(v)}
	return nil
}

func parseBool(s string) (value, ok bool) { return strings.HasPrefix(s, "t"), true }

func putBytea(c *cell, i int, v []byte) error {
	digits, ok := bytes.CutPrefix(v, []byte(`\x`))
	b, err := hex.AppendDecode(nil, digits)
	if !ok || err != nil {
		return malformed(v)
	}
	return putBytes(c, i, b)
}

func putUUID(c *cell, i int, v []byte) error {
	if len(v) != 36 || v[8] != '-' || v[13] != '-' || v[18] != '-' || v[23] != '-' {
		return malformed(v)
	}
	var b [16]byte
	n := 0
	for _, digits := range [...][]byte{v[:8], v[9:13], v[14:18], v[19:23], v[24:]} {
		k, err := hex.Decode(b[n:], digits)
		if err != nil {
			return malformed(v)
		}
		n += k
	}
	return binUUID(c, i, b[:])
}

func putInt[T int16 | int32 | int64 | uint32](c *cell, i int, v []byte) error {
	n, err := strconv.Atoi(text(v))
	if err != nil || n != int(T(n)) {
		return malformed(v)
	}
	at(c, i, T(n))
	return nil
}

func parseLSN(s string) (uint64, bool) {
	hi, lo, ok := strings.Cut(s, "/")
	h, err1 := strconv.ParseUint(hi, 16, 32)
	l, err2 := strconv.ParseUint(lo, 16, 32)
	return h<<32 | l, ok && err1 == nil && err2 == nil
}

func parseFloat[T float32 | float64](s string) (T, bool) {
	f, err := strconv.ParseFloat(s, 8*int(unsafe.Sizeof(T(0))))
	return T(f), err == nil
}

// putDecimal reads a numeric of at most 38 digits whose text has exactly the column's scale.
func putDecimal(c *cell, i int, v []byte) error {
	given, valid := numeric.ParseSmall(v)
	n, fits := given.Round(c.scale, numeric.Exact)
	if !valid || !fits || given.Scale > c.scale {
		return malformed(v)
	}
	if c.inner != duck.TypeHugeInt {
		return c.integer(i, int64(hugeintOf(n).lower))
	}
	at(c, i, hugeintOf(n))
	return nil
}

func (c *cell) integer(i int, n int64) error {
	switch c.inner {
	case duck.TypeSmallInt:
		at(c, i, int16(n))
	case duck.TypeInteger:
		at(c, i, int32(n))
	case duck.TypeBigInt:
		at(c, i, n)
	default:
		at(c, i, hugeint{uint64(n), n >> 63})
	}
	return nil
}

// parseDate returns days since 1970-01-01.
func parseDate(s string) (int32, bool) {
	switch s {
	case "infinity":
		return math.MaxInt32, true
	case "-infinity":
		return -math.MaxInt32, true
	}
	days, ok := parseDay(strings.CutSuffix(s, " BC"))
	return int32(days), ok
}

// parseDay returns days since 1970-01-01 in the proleptic Gregorian calendar.
func parseDay(s string, bc bool) (int64, bool) {
	y, rest, _ := strings.Cut(s, "-")
	m, d, _ := strings.Cut(rest, "-")
	year, err1 := strconv.Atoi(y)
	month, err2 := strconv.Atoi(m)
	day, err3 := strconv.Atoi(d)
	if bc {
		year = 1 - year
	}
	days := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Unix() / 86400
	return days, err1 == nil && err2 == nil && err3 == nil
}

// parseClock reads [-]hh:mm:ss[.ffffff] as microseconds.
func parseClock(s string) (int64, bool) {
	s, negative := strings.CutPrefix(s, "-")
	h, rest, _ := strings.Cut(s, ":")
	m, sec, _ := strings.Cut(rest, ":")
	sec, frac, _ := strings.Cut(sec, ".")
	hh, err1 := strconv.Atoi(h)
	mm, err2 := strconv.Atoi(m)
	ss, err3 := strconv.Atoi(sec)
	us, err4 := strconv.Atoi((frac + "000000")[:6])
	n := int64(((hh*60+mm)*60+ss)*1_000_000 + us)
	if negative {
		n = -n
	}
	return n, len(frac) <= 6 && err1 == nil && err2 == nil && err3 == nil && err4 == nil
}

// parseTimestamp returns microseconds since 1970, or false beyond DuckDB's range. The time zone must be UTC.
func parseTimestamp(s string) (int64, bool) {
	switch s {
	case "infinity":
		return math.MaxInt64, true
	case "-infinity":
		return -math.MaxInt64, true
	}
	s, bc := strings.CutSuffix(s, " BC")
	date, clock, _ := strings.Cut(strings.TrimSuffix(s, "+00"), " ")
	days, ok1 := parseDay(date, bc)
	us, ok2 := parseClock(clock)
	const perDay = 86_400_000_000
	return days*perDay + us, ok1 && ok2 && days < (math.MaxInt64-us)/perDay
}

// parseInterval parses IntervalStyle postgres. Infinity uses PostgreSQL's representation of three extreme values.
func parseInterval(s string) (sp result.Span, ok bool) {
	switch s {
	case "infinity":
		return result.Span{Months: math.MaxInt32, Days: math.MaxInt32, Micros: math.MaxInt64}, true
	case "-infinity":
		return result.Span{Months: math.MinInt32, Days: math.MinInt32, Micros: math.MinInt64}, true
	}

	words := strings.Fields(s)
	for j := 0; j < len(words); j++ {
		if strings.Contains(words[j], ":") {
			if sp.Micros, ok = parseClock(words[j]); !ok {
				return sp, false
			}
			continue
		}

		n, err := strconv.ParseInt(words[j], 10, 32)
		if err != nil || j+1 == len(words) {
			return sp, false
		}
		j++
		switch strings.TrimSuffix(words[j], "s") {
		case "year":
			sp.Months += int32(n) * 12
		case "mon":
			sp.Months += int32(n)
		case "day":
			sp.Days += int32(n)
		default:
			return sp, false
		}
	}
	return sp, len(words) > 0
}

// Fits reports whether a DuckDB type can hold a value given in PostgreSQL's text format. The exceptions are NaN and
// infinity in a DECIMAL, and timestamps after the year 294246.
func Fits(duckType string, v []byte) bool {
	switch {
	case strings.HasPrefix(duckType, "DECIMAL"):
		return len(v) == 0 || v[0] != 'N' && v[0] != 'I' && !bytes.HasPrefix(v, []byte("-I"))
	case duckType == "TIMESTAMP" || duckType == "TIMESTAMPTZ":
		if len(v) > 4 && v[4] == '-' { // a year of four digits
			return true
		}
		_, ok := parseTimestamp(text(v))
		return ok
	}
	return true
}

// text returns a value as a string without copying it. The string must not be retained.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
